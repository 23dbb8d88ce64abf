// Memory of what comes and goes with each message: requests, calls, handlers. The next one takes what an
// earlier one has left.
//
// glibc keeps seven pieces of a size ready for each thread, and takes .1 us for any further one.
#pragma once

#include <array>
#include <cstddef>
#include <new>

namespace troupe::wire {

/// A thread keeps 512 pieces of a size at most, of up to 2 KiB each, until it ends. Where addresses are
/// sanitized it keeps none, so that the use of a dead one is still seen.
class spare_memory {
 public:
  static void* take(std::size_t size) {
    const auto place = place_of(size);
    if (place >= places) return ::operator new(size);
    auto& kept = mine().piles[place];
    if (kept.first == nullptr) return ::operator new(size_at(place));
    --kept.count;
    void* const taken = kept.first;
    kept.first = kept.first->next;
    return taken;
  }
  /// Of that size, from `take`, in whatever thread.
  static void give(void* gone, std::size_t size) noexcept {
    const auto place = place_of(size);
    if (place >= places) return ::operator delete(gone);
    auto& kept = mine().piles[place];
    if (kept.count == most) return ::operator delete(gone);
    ++kept.count;
    kept.first = ::new (gone) piece{kept.first};
  }

 private:
  // What malloc gives: 8 bytes more than a multiple of 16.
  static constexpr std::size_t place_of(std::size_t size) { return (size + 7) / 16; }
  static constexpr std::size_t size_at(std::size_t place) { return place * 16 + 8; }
  static constexpr std::size_t places = 129;
#ifdef __SANITIZE_ADDRESS__
  static constexpr std::size_t most = 0;
#else
  static constexpr std::size_t most = 512;
#endif

  struct piece {
    piece* next;
  };
  struct pile {
    piece* first = nullptr;
    std::size_t count = 0;
  };
  struct collection {
    std::array<pile, places> piles{};

    ~collection() {
      for (auto& each : piles) {
        while (each.first != nullptr) {
          auto* const next = each.first->next;
          ::operator delete(each.first);
          each.first = next;
        }
        each.count = most;  // of this thread's last steps nothing is kept
      }
    }
  };

  static collection& mine() {
    static thread_local collection own;
    return own;
  }
};

/// For a class whose objects are so made: `class request : recycled`. Not for one that is deleted as
/// something else than it is.
struct recycled {
  static void* operator new(std::size_t size) { return spare_memory::take(size); }
  static void operator delete(void* gone, std::size_t size) noexcept { spare_memory::give(gone, size); }
};

/// For std::allocate_shared, and for containers whose elements come and go one by one.
template <class T>
struct recycling_allocator {
  using value_type = T;

  recycling_allocator() = default;
  template <class Other>
  recycling_allocator(const recycling_allocator<Other>&) noexcept {}

  T* allocate(std::size_t count) { return static_cast<T*>(spare_memory::take(count * sizeof(T))); }
  void deallocate(T* gone, std::size_t count) noexcept { spare_memory::give(gone, count * sizeof(T)); }
  friend bool operator==(const recycling_allocator&, const recycling_allocator&) = default;
};

}  // namespace troupe::wire
