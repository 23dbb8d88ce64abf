// A caller's requests that are under way.
#include "server/request_list.hpp"

#include <cstdint>
#include <memory>
#include <vector>

#include <doctest/doctest.h>

#include "server/request_fixture.hpp"

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::arrives;
using troupe::server::test::failure_of;

TEST_CASE("requests are found while they are in the list, wherever in it they are") {
  const time_point now{1000s};
  const auto one = arrives({.attempt = 1}, now), two = arrives({.attempt = 2}, now),
             three = arrives({.attempt = 3}, now);
  request_list it;
  CHECK(it.find({1}) == nullptr);
  CHECK(it.take_one() == nullptr);
  for (const auto* each : {&one, &two, &three}) it.add(**each);
  CHECK(it.find({1}) == one.get());
  CHECK(it.find({2}) == two.get());
  CHECK(it.find({3}) == three.get());
  CHECK(it.find({4}) == nullptr);
  it.remove(*two);  // in the middle
  CHECK(it.find({2}) == nullptr);
  CHECK(it.find({1}) == one.get());
  it.remove(*one);  // at the end
  it.add(*two);     // again
  CHECK(it.take_one() == two.get());
  it.remove(*three);  // the only one
  CHECK(it.take_one() == nullptr);
}

TEST_CASE("a long list finds its requests while it grows and shrinks, also if attempt ids repeat") {
  const time_point now{1000s};
  std::vector<std::unique_ptr<incoming_request>> requests;
  request_list list;
  for (std::uint64_t i = 0; i < 200; ++i) {
    list.add(*requests.emplace_back(arrives({.attempt = i / 2}, now)));
    REQUIRE(list.find({i / 2}) != nullptr);
  }
  CHECK(list.find({100}) == nullptr);
  for (std::uint64_t i = 0; i < 200; ++i) {
    list.remove(*requests[i]);
    CHECK(list.find({i / 2}) == (i % 2 == 0 ? requests[i + 1].get() : nullptr));
  }
}
