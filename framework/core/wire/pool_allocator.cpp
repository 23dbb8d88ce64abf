#include <utility>

#include <troupe/detail/pool_allocator.hpp>

// NOLINTNEXTLINE(readability-identifier-naming): it is null unless the program has AddressSanitizer
extern "C" [[gnu::weak]] void __asan_init();

namespace troupe::detail {

constinit thread_local block_pool::thread_cache* block_pool::cache_ = nullptr;

void block_pool::thread_cache::clear() noexcept {
  for (auto& head : lists)
    while (head != nullptr) ::operator delete(std::exchange(head, head->next));
  *this = {};
}

bool block_pool::create_cache() noexcept {
  struct cache_owner {
    cache_owner() { cache_ = new (std::nothrow) thread_cache; }
    cache_owner(const cache_owner&) = delete;
    cache_owner& operator=(const cache_owner&) = delete;
    ~cache_owner() {
      if (cache_ != nullptr) cache_->clear();
      delete std::exchange(cache_, nullptr);
    }
  };
  static constinit thread_local bool was_created = false;
  if (__asan_init != nullptr || std::exchange(was_created, true)) return false;
  static thread_local const cache_owner owner;
  return cache_ != nullptr;
}

}  // namespace troupe::detail
