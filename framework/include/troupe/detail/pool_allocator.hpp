// A thread-local free-list allocator for short-lived objects, such as requests, calls and coroutine frames.
//
// glibc caches only seven blocks of each size per thread, and takes about 0.1 us for each allocation beyond
// that.
#pragma once

#include <cstddef>
#include <new>

#include <troupe/detail/sanitizers.hpp>

namespace troupe::detail {

/// An allocator that keeps freed blocks of up to 2 KiB for reuse. A thread may free many blocks of sizes that
/// it never allocates. It therefore caches at most 256 blocks of each size, and empties its cache when that
/// exceeds 512 KiB. Caching is disabled under AddressSanitizer, so that use-after-free is still detected.
class block_pool {
 public:
  static void* allocate(std::size_t size) {
    const auto size_class = size_class_of(size);
    if (size_class >= size_class_count) return ::operator new(size);
    if (cache_ == nullptr || cache_->lists[size_class] == nullptr)
      return ::operator new(block_size(size_class));
    auto* const block = cache_->lists[size_class];
    cache_->lists[size_class] = block->next;
    cache_->bytes -= block_size(size_class);
    --cache_->lengths[size_class];
    return block;
  }
  /// Releases a block that `allocate` returned for the same `size`. Any thread may release it.
  static void deallocate(void* block, std::size_t size) noexcept {
    const auto size_class = size_class_of(size);
    if (max_cached_bytes == 0 || size_class >= size_class_count || (cache_ == nullptr && !create_cache()))
      return ::operator delete(block);
    auto& cache = *cache_;
    if (cache.lengths[size_class] == max_list_length) return ::operator delete(block);
    ++cache.lengths[size_class];
    cache.lists[size_class] = ::new (block) free_block{cache.lists[size_class]};
    cache.bytes += block_size(size_class);
    if (cache.bytes > max_cached_bytes) cache.clear();
  }

 private:
  // The size classes match malloc's usable sizes, which are 8 bytes more than a multiple of 16.
  static constexpr std::size_t size_class_of(std::size_t size) { return (size + 7) / 16; }
  static constexpr std::size_t block_size(std::size_t size_class) { return size_class * 16 + 8; }
  static constexpr std::size_t size_class_count = 129;
  static constexpr unsigned max_list_length = 256;
#if TROUPE_HAS_ASAN
  static constexpr std::size_t max_cached_bytes = 0;
#else
  static constexpr std::size_t max_cached_bytes = 512u << 10;
#endif

  struct free_block {
    free_block* next;
  };
  struct thread_cache {
    void clear() noexcept;

    std::size_t bytes = 0;
    free_block* lists[size_class_count] = {};
    unsigned lengths[size_class_count] = {};
  };

  /// Sets `cache_`. Returns false if the thread is exiting, or if memory is short.
  static bool create_cache() noexcept;

  /// The cache is on the heap, because a library with much thread-local storage cannot be loaded at run time.
  static constinit thread_local thread_cache* cache_;
};

/// A base class that makes a class use the pool, as in `class request : pool_allocated`. Objects must be
/// deleted with their exact size, so not through a base class that lacks a virtual destructor.
struct pool_allocated {
  static void* operator new(std::size_t size) { return block_pool::allocate(size); }
  static void operator delete(void* block, std::size_t size) noexcept { block_pool::deallocate(block, size); }
};

/// A standard allocator that uses the pool, for `std::allocate_shared` and node-based containers.
template <class T>
struct pool_allocator {
  using value_type = T;

  pool_allocator() = default;
  template <class Other>
  pool_allocator(const pool_allocator<Other>&) noexcept {}

  T* allocate(std::size_t count) { return static_cast<T*>(block_pool::allocate(count * sizeof(T))); }
  void deallocate(T* block, std::size_t count) noexcept { block_pool::deallocate(block, count * sizeof(T)); }
  friend bool operator==(const pool_allocator&, const pool_allocator&) = default;
};

}  // namespace troupe::detail
