// Tests of `request_list`, which holds the in-flight requests of one client connection.
#include "server/request_list.hpp"

#include <cstdint>
#include <memory>
#include <vector>

#include <doctest/doctest.h>

#include "core/server/request_fixture.hpp"

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::failure_of;
using troupe::server::test::make_request;

TEST_CASE("a request is found at any position in the list until it is removed") {
  const time_point now{1000s};
  const auto first = make_request({.attempt = 1}, now), second = make_request({.attempt = 2}, now),
             third = make_request({.attempt = 3}, now);
  request_list list;
  CHECK(list.find({1}) == nullptr);
  CHECK(list.pop_front() == nullptr);
  for (const auto* request : {&first, &second, &third}) list.add(**request);
  CHECK(list.find({1}) == first.get());
  CHECK(list.find({2}) == second.get());
  CHECK(list.find({3}) == third.get());
  CHECK(list.find({4}) == nullptr);
  list.remove(*second);  // Remove from the middle.
  CHECK(list.find({2}) == nullptr);
  CHECK(list.find({1}) == first.get());
  list.remove(*first);  // Remove from the end.
  list.add(*second);    // A removed request can be added again.
  CHECK(list.pop_front() == second.get());
  list.remove(*third);  // Remove the only element.
  CHECK(list.pop_front() == nullptr);
}

TEST_CASE("a long list finds requests with duplicate attempt ids while it grows and shrinks") {
  const time_point now{1000s};
  std::vector<std::unique_ptr<incoming_request>> requests;
  request_list list;
  for (std::uint64_t i = 0; i < 200; ++i) {
    list.add(*requests.emplace_back(make_request({.attempt = i / 2}, now)));
    REQUIRE(list.find({i / 2}) != nullptr);
  }
  CHECK(list.find({100}) == nullptr);
  for (std::uint64_t i = 0; i < 200; ++i) {
    list.remove(*requests[i]);
    CHECK(list.find({i / 2}) == (i % 2 == 0 ? requests[i + 1].get() : nullptr));
  }
}
