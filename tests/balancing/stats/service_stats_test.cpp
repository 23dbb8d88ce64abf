// Tests that a request whose handler is suspended in `co_await` neither adds to a replica's load nor makes it
// look slow.
#include <vector>

#include <doctest/doctest.h>

#include "balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

namespace {

constexpr std::uint32_t get_method = 0, poll_method = 1;

/// Returns the load report for a request that ran for 10 ms and was also suspended for `suspend_time`.
rpc::load_report report_after_suspension(duration suspend_time, std::uint32_t in_flight = 1,
                                         std::uint32_t suspended = 0) {
  rpc::load_report load = make_load_report(in_flight, 1, 10ms);
  load.suspended = suspended;
  load.spent = {.executing = 10ms, .suspended = suspend_time};
  return load;
}

void complete_suspended_call(replica_set_fixture& fixture, replica_index replica, std::uint32_t method,
                             duration suspend_time) {
  pick_args args{.group = method};
  args.pinned_node = fixture.replicas.node_of(replica);
  const picked_replica picked = fixture.begin_attempt(args);
  const time_point started = fixture.now;
  const rpc::load_report load = report_after_suspension(suspend_time);
  fixture.now += 11ms + suspend_time;
  attempt_result attempt{.group = method, .started = started, .depth = picked.depth, .load = &load};
  fixture.replicas.on_attempt_end(picked.replica, picked.generation, attempt, fixture.now);
}

}  // namespace

TEST_CASE("suspended requests from any router do not count as load") {
  replica_set_fixture fixture(2);
  for (int i = 0; i < 10; ++i)
    for (replica_index replica = 0; replica < 2; ++replica)
      complete_suspended_call(fixture, replica, get_method, 0ms);
  for (int i = 0; i < 20; ++i) (void)fixture.begin_attempt_at(0);
  // Replica 0 reports 101 requests in flight: the one that it is responding to, and 100 suspended ones (20
  // from this router and 80 from other routers).
  rpc::load_report load = report_after_suspension(0ms, 101, 100);
  load.caller_in_flight = 21;
  fixture.complete_call(0, 11ms, outcome::success, &load);
  (void)fixture.pick();
  CHECK(fixture.estimates().load(0) == doctest::Approx(0).epsilon(.01));
  CHECK(fixture.estimates().latency(0) == doctest::Approx(fixture.estimates().latency(1)).epsilon(.05));
  fixture.now += 10s;  // Even after a long time, the suspended requests must not make replica 0 look slow.
  (void)fixture.pick();
  CHECK(fixture.estimates().latency(0) == doctest::Approx(fixture.estimates().latency(1)).epsilon(.05));
}

TEST_CASE("a few short calls raise the load even if many other calls are suspended") {
  replica_set_fixture fixture(2);
  for (int i = 0; i < 10; ++i)
    for (replica_index replica = 0; replica < 2; ++replica)
      complete_suspended_call(fixture, replica, get_method, 0ms);
  std::vector<picked_replica> long_polls;
  for (int i = 0; i < 400; ++i) long_polls.push_back(fixture.begin_attempt_at(i % 2));
  // Each replica holds 200 suspended long polls. Its load reports also count 10 of the 20 short calls, as if
  // the other 10 were still on the network.
  for (int round = 0; round < 200; ++round)
    for (replica_index replica = 0; replica < 2; ++replica) {
      rpc::load_report load = report_after_suspension(0ms, 210, 200);
      load.caller_in_flight = 210;
      std::vector<picked_replica> short_calls;
      for (int i = 0; i < 20; ++i) short_calls.push_back(fixture.begin_attempt_at(replica));
      const time_point started = fixture.now;
      fixture.now += 11ms;
      for (const picked_replica& short_call : short_calls)
        fixture.end_attempt(short_call, started, outcome::success, &load);
    }
  (void)fixture.pick();
  const double before = fixture.estimates().load(0);
  for (int i = 0; i < 5; ++i) (void)fixture.begin_attempt_at(0);
  (void)fixture.pick();
  CHECK(fixture.estimates().load(0) > before + 3);
}

TEST_CASE("suspend time adds to the expected latency of its own method only") {
  replica_set_fixture fixture(2);
  for (int i = 0; i < 20; ++i)
    for (replica_index replica = 0; replica < 2; ++replica) {
      complete_suspended_call(fixture, replica, get_method, 0ms);
      complete_suspended_call(fixture, replica, poll_method, 2s);
    }
  (void)fixture.pick({.group = poll_method});
  CHECK(fixture.estimates(poll_method).latency(0) == doctest::Approx(2.011).epsilon(.1));
  (void)fixture.pick();
  CHECK(fixture.estimates(get_method).latency(0) == doctest::Approx(.011).epsilon(.1));
}

TEST_CASE("long suspensions in a tenth of the calls do not raise the expected latency") {
  replica_set_fixture fixture(2);
  for (int i = 0; i < 200; ++i) complete_suspended_call(fixture, i % 2, get_method, i % 10 == 0 ? 2s : 0ms);
  (void)fixture.pick();
  CHECK(fixture.estimates().latency(0) < .02);
  CHECK(fixture.estimates().latency(1) < .02);
}

TEST_CASE(
    "a replica loses its traffic if its handlers are suspended ten times as long as those of its peers") {
  replica_set_fixture fixture(3);
  for (int i = 0; i < 20; ++i)
    for (replica_index replica = 0; replica < 3; ++replica)
      complete_suspended_call(fixture, replica, get_method, replica == 0 ? 500ms : 50ms);
  auto picks = fixture.count_picks(300);
  CHECK(picks[0] == 0);
}
