// Tests, in virtual time, which streams the rebalancer moves to another replica or connection, and when.
#include "wire/streaming/rebalancer.hpp"

#include <cstdint>

#include <doctest/doctest.h>

using namespace troupe;
using streaming::rebalancer;

namespace {

constexpr time_point rebalance_start{1h};
const identity new_replica{node_id{9}, {}};

}  // namespace

TEST_CASE("a new replica receives its share of the streams evenly over the rebalance window") {
  rebalancer schedule(30s, 1);
  for (std::uint64_t stream = 1; stream <= 4000; ++stream)
    schedule.on_replica_added({stream}, new_replica, 4, rebalance_start);
  for (const duration elapsed : {10s, 20s, 30s}) {
    const auto moves = schedule.take_due(rebalance_start + elapsed);
    REQUIRE(moves.size() > 270);
    CHECK(moves.size() < 400);
    CHECK((moves.front().target == new_replica));
  }
  CHECK_FALSE(schedule.has_moves());
}

TEST_CASE("a window of zero disables rebalancing but streams still leave a replaced connection") {
  rebalancer schedule(0s, 1);
  schedule.on_replica_added({1}, new_replica, 1, rebalance_start);
  CHECK_FALSE(schedule.has_moves());
  schedule.on_connection_replaced({1}, 5s, rebalance_start);
  CHECK(schedule.take_due(rebalance_start).empty());
  CHECK(schedule.take_due(rebalance_start + 5s).size() == 1);
}

TEST_CASE("a later move of a stream replaces the earlier one") {
  rebalancer schedule(30s, 1);
  schedule.on_replica_added({7}, new_replica, 1, rebalance_start);
  schedule.on_connection_replaced({7}, 5s, rebalance_start);
  const auto moves = schedule.take_due(rebalance_start + 30s);
  REQUIRE(moves.size() == 1);
  CHECK(moves.front().stream.value == 7);
  CHECK_FALSE(moves.front().target.has_value());
}

TEST_CASE("a new replica does not postpone a stream's move off a replaced connection") {
  rebalancer schedule(1h, 1);
  schedule.on_connection_replaced({7}, 5s, rebalance_start);
  schedule.on_replica_added({7}, new_replica, 1, rebalance_start);
  const auto moves = schedule.take_due(rebalance_start + 5s);
  REQUIRE(moves.size() == 1);
  CHECK_FALSE(moves.front().target.has_value());
}
