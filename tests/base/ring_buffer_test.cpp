// The last so many of something.
#include <vector>

#include <doctest/doctest.h>

#include <troupe/detail/base/ring_buffer.hpp>

TEST_CASE("the latest are kept, oldest first") {
  troupe::ring_buffer<int> three(3);
  const auto kept = [&] {
    std::vector<int> all;
    three.for_each([&](int each) { all.push_back(each); });
    return all;
  };
  CHECK(kept().empty());
  three.add() = 1;
  three.add() = 2;
  CHECK(kept() == std::vector{1, 2});
  for (int i = 3; i <= 7; ++i) three.add() = i;
  CHECK(kept() == std::vector{5, 6, 7});
}
