// Tests how requests whose handlers await something count toward a replica's load and latency.
#include <vector>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

namespace {

/// Completes 20 calls on each replica in turn, which await for `waits[replica]` among `concurrency` requests.
void complete_awaiting_calls(replica_set_fixture& fixture, const std::vector<duration>& waits,
                             float concurrency = 1) {
  for (int i = 0; i < 20; ++i)
    for (replica_index replica = 0; replica < waits.size(); ++replica) {
      rpc::load_report load = make_load_report(1, 1, waits[replica]);
      load.recent.concurrency = concurrency;
      load.spent = {.suspended = waits[replica]};
      fixture.complete_call(replica, waits[replica] + 1ms, outcome::success, &load);
    }
}

}  // namespace

TEST_CASE("a replica loses its traffic if its handlers await ten times as long as those of its peers") {
  replica_set_fixture fixture(3);
  complete_awaiting_calls(fixture, {100ms, 10ms, 10ms});
  CHECK(fixture.count_picks(300)[0] == 0);
}

TEST_CASE("a replica's expected latency at its usual load is the latency that it reports") {
  replica_set_fixture fixture(1);
  complete_awaiting_calls(fixture, {50ms}, 10);
  for (int i = 0; i < 9; ++i) (void)fixture.begin_attempt();
  (void)fixture.pick();
  CHECK(fixture.estimates().latency(0) == doctest::Approx(.051).scale(0).epsilon(.01));
}

TEST_CASE("declared long polls are in flight, but are not load and do not make a replica look stuck") {
  replica_set_fixture fixture(2);
  complete_awaiting_calls(fixture, {10ms, 10ms});
  for (int i = 0; i < 100; ++i)
    (void)fixture.begin_attempt(
        {.group = 1, .pinned_node = fixture.replicas.node_of(0), .is_long_poll = true});
  fixture.now += 10s;
  CHECK(fixture.count_picks(1000)[0] > 400);
  CHECK(fixture.replicas.local_in_flight(0) == 100);
  CHECK(fixture.estimates().load(0) == 0);
}

TEST_CASE("replicas that were last measured when all work was slower are tried again") {
  replica_set_fixture fixture(6);
  complete_awaiting_calls(fixture, std::vector<duration>(6, 200ms));
  for (int i = 0; i < 50; ++i) complete_awaiting_calls(fixture, {5ms, 5ms});
  auto picks = fixture.count_picks(600);
  for (replica_index replica = 0; replica < 6; ++replica) CHECK(picks[replica] > 50);
}

TEST_CASE("a slow first response keeps calls away from a replica for less than a second") {
  replica_set_fixture fixture(2);
  fixture.complete_call(0, 20ms);
  for (int i = 0; i < 500; ++i) fixture.complete_call(1, 1ms);
  CHECK(fixture.count_picks(1000)[0] > 400);
}
