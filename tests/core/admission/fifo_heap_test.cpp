#include "admission/fifo_heap.hpp"

#include <functional>
#include <set>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

using namespace troupe;

TEST_CASE("a fifo_heap yields its entries in order, whether or not they arrive in order") {
  using entry = std::pair<std::uint32_t, std::uint32_t>;
  for (const std::uint32_t late_percent : {0u, 2u, 50u}) {
    CAPTURE(late_percent);
    random_source random(late_percent);
    admission::fifo_heap<entry, std::less<>> heap;
    std::set<entry> expected;
    for (std::uint32_t step = 100; step < 20'000; ++step) {
      const auto action = random.below(100);
      if (action < 49 || expected.empty()) {
        const entry added{step - (random.below(100) < late_percent ? random.below(100) : 0), step};
        heap.push(added);
        expected.insert(added);
      } else if (action < 98) {
        heap.pop();
        expected.erase(expected.begin());
      } else if (action == 98) {
        const auto is_erased = [](const entry& candidate) { return candidate.second % 7 == 0; };
        heap.erase_if(is_erased);
        std::erase_if(expected, is_erased);
      } else {
        heap.sort();
        REQUIRE(std::ranges::equal(heap, expected));
      }
      REQUIRE(heap.size() == expected.size());
      REQUIRE(heap.empty() == expected.empty());
      if (!expected.empty()) REQUIRE(heap.front() == *expected.begin());
    }
  }
}
