#include <algorithm>
#include <list>
#include <memory>
#include <set>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <malloc.h>

#include <troupe/detail/pool_allocator.hpp>

using troupe::detail::block_pool;
using troupe::detail::pool_allocated;
using troupe::detail::pool_allocator;

namespace {

struct pooled_object : pool_allocated {
  std::size_t words[8] = {};
};

}  // namespace

TEST_CASE("live objects never share memory even after many were freed") {
  for (int round = 0; round < 3; ++round) {
    std::vector<std::unique_ptr<pooled_object>> alive;
    std::set<const pooled_object*> addresses;
    for (std::size_t i = 0; i < 10000; ++i) {  // More objects than a thread's pool can hold.
      alive.push_back(std::make_unique<pooled_object>());
      alive.back()->words[0] = i;
      addresses.insert(alive.back().get());
    }
    CHECK(addresses.size() == alive.size());
    for (std::size_t i = 0; i < alive.size(); ++i) CHECK(alive[i]->words[0] == i);
  }
}

TEST_CASE("an object can be freed by another thread after the allocating thread has exited") {
  std::vector<std::unique_ptr<pooled_object>> objects;
  std::thread([&] {
    for (int i = 0; i < 100; ++i) objects.push_back(std::make_unique<pooled_object>());
  }).join();
  std::thread([&] { objects.resize(50); }).join();
  objects.clear();
}

TEST_CASE("a thread that frees blocks of many sizes keeps few of them") {
  const auto used_before = ::mallinfo2().uordblks;
  for (std::size_t size = 16; size <= 2048; size += 16)
    for (int i = 0; i < 500; ++i) block_pool::deallocate(::operator new(size + 8), size);
  CHECK(::mallinfo2().uordblks < used_before + (2u << 20));
}

TEST_CASE("a thread that only frees blocks of one size keeps few of them") {
  std::vector<void*> blocks(2000);
  const auto used_before = ::mallinfo2().uordblks;
  for (auto& block : blocks) block = block_pool::allocate(200);
  std::thread([&] {
    for (auto* const block : blocks) block_pool::deallocate(block, 200);
    CHECK(::mallinfo2().uordblks < used_before + (100u << 10));
  }).join();
}

TEST_CASE("a new or reused block has at least the requested size") {
  for (int round = 0; round < 2; ++round)
    for (std::size_t size = 1; size < 3000; ++size) {
      auto* const block = static_cast<unsigned char*>(block_pool::allocate(size));
      std::fill_n(block, size, static_cast<unsigned char>(size));
      CHECK(block[size - 1] == static_cast<unsigned char>(size));
      block_pool::deallocate(block, size);
    }
  std::list<int, pool_allocator<int>> numbers = {1, 2, 3};
  numbers.pop_front();
  numbers.push_back(4);
  CHECK(numbers == std::list<int, pool_allocator<int>>{2, 3, 4});
}
