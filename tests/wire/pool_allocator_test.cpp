#include <algorithm>
#include <list>
#include <memory>
#include <set>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/detail/wire/pool_allocator.hpp>

using troupe::wire::recycled;
using troupe::wire::recycling_allocator;
using troupe::wire::spare_memory;

namespace {

struct note : recycled {
  std::size_t words[8] = {};
};

}  // namespace

TEST_CASE("objects that live at once never share their memory, however many were freed before") {
  for (int round = 0; round < 3; ++round) {
    std::vector<std::unique_ptr<note>> alive;
    std::set<const note*> places;
    for (std::size_t i = 0; i < 2000; ++i) {  // more than a thread keeps
      alive.push_back(std::make_unique<note>());
      alive.back()->words[0] = i;
      places.insert(alive.back().get());
    }
    CHECK(places.size() == alive.size());
    for (std::size_t i = 0; i < alive.size(); ++i) CHECK(alive[i]->words[0] == i);
  }
}

TEST_CASE("an object may be freed by another thread, and after its own has ended") {
  std::vector<std::unique_ptr<note>> made;
  std::thread([&] {
    for (int i = 0; i < 100; ++i) made.push_back(std::make_unique<note>());
  }).join();
  std::thread([&] { made.resize(50); }).join();
  made.clear();
}

TEST_CASE("memory is as large as was asked for, whatever the size, and whoever asked for it before") {
  for (int round = 0; round < 2; ++round)
    for (std::size_t size = 1; size < 3000; ++size) {
      auto* const piece = static_cast<unsigned char*>(spare_memory::take(size));
      std::fill_n(piece, size, static_cast<unsigned char>(size));
      CHECK(piece[size - 1] == static_cast<unsigned char>(size));
      spare_memory::give(piece, size);
    }
  std::list<int, recycling_allocator<int>> numbers = {1, 2, 3};
  numbers.pop_front();
  numbers.push_back(4);
  CHECK(numbers == std::list<int, recycling_allocator<int>>{2, 3, 4});
}
