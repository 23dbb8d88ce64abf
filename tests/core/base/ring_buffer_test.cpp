// Tests for `ring_buffer`, a fixed-capacity buffer that keeps the most recent values.
#include "base/ring_buffer.hpp"

#include <vector>

#include <doctest/doctest.h>

TEST_CASE("a ring buffer keeps the newest values and visits them oldest first") {
  troupe::ring_buffer<int> buffer(3);
  const auto contents = [&] {
    std::vector<int> values;
    buffer.for_each([&](int value) { values.push_back(value); });
    return values;
  };
  CHECK(contents().empty());
  buffer.add() = 1;
  buffer.add() = 2;
  CHECK(contents() == std::vector{1, 2});
  for (int i = 3; i <= 7; ++i) buffer.add() = i;
  CHECK(contents() == std::vector{5, 6, 7});
}
