// What is learnt of replicas whose handlers await something: that it is neither load nor slowness.
#include <vector>

#include <doctest/doctest.h>

#include "balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

namespace {

constexpr std::uint32_t get = 0, poll = 1;

/// A reply to a request that was at work for 10 ms, and awaited so long beside that.
rpc::load_report after(duration awaited, std::uint32_t in_flight = 1, std::uint32_t suspended = 0) {
  rpc::load_report it = report(in_flight, 1, 10ms);
  it.suspended = suspended;
  it.spent = {.worked = 10ms, .awaited = awaited};
  return it;
}

void serve(bench& it, replica_index who, std::uint32_t method, duration awaited) {
  pick_args what{.group = method};
  what.pinned_node = it.replicas.node_of(who);
  const picked_replica picked = it.begin(what);
  const time_point started = it.now;
  const rpc::load_report load = after(awaited);
  it.now += 11ms + awaited;
  attempt_result how{.group = method, .started = started, .depth = picked.depth, .load = &load};
  it.replicas.ended(picked.replica, picked.generation, how, it.now);
}

}  // namespace

TEST_CASE("requests that are suspended are no load, ours and others'") {
  bench it(2);
  for (int i = 0; i < 10; ++i)
    for (replica_index each = 0; each < 2; ++each) serve(it, each, get, 0ms);
  for (int i = 0; i < 20; ++i) (void)it.begin_at(0);
  // 20 of ours and 80 of others' await something, and one more has just been answered.
  rpc::load_report load = after(0ms, 101, 100);
  load.yours = 21;
  it.serve(0, 11ms, outcome::success, &load);
  (void)it.pick();
  CHECK(it.seen().load(0) == doctest::Approx(0).epsilon(.01));
  CHECK(it.seen().latency(0) == doctest::Approx(it.seen().latency(1)).epsilon(.05));
  it.now += 10s;  // they are not late
  (void)it.pick();
  CHECK(it.seen().latency(0) == doctest::Approx(it.seen().latency(1)).epsilon(.05));
}

TEST_CASE("of calls that are suspended none is on its way: beside many, a few short ones count") {
  bench it(2);
  for (int i = 0; i < 10; ++i)
    for (replica_index each = 0; each < 2; ++each) serve(it, each, get, 0ms);
  std::vector<picked_replica> polls;
  for (int i = 0; i < 400; ++i) polls.push_back(it.begin_at(i % 2));
  // Some of those at work are on their way when it tells.
  for (int round = 0; round < 200; ++round)
    for (replica_index each = 0; each < 2; ++each) {
      rpc::load_report load = after(0ms, 210, 200);
      load.yours = 210;
      std::vector<picked_replica> others;
      for (int i = 0; i < 20; ++i) others.push_back(it.begin_at(each));
      const time_point started = it.now;
      it.now += 11ms;
      for (const picked_replica& other : others) it.end(other, started, outcome::success, &load);
    }
  (void)it.pick();
  const double before = it.seen().load(0);
  for (int i = 0; i < 5; ++i) (void)it.begin_at(0);
  (void)it.pick();
  CHECK(it.seen().load(0) > before + 3);
}

TEST_CASE("what the handlers of a method await is that method's, and no reason against anybody") {
  bench it(2);
  for (int i = 0; i < 20; ++i)
    for (replica_index each = 0; each < 2; ++each) {
      serve(it, each, get, 0ms);
      serve(it, each, poll, 2s);
    }
  (void)it.pick({.group = poll});
  CHECK(it.seen(poll).latency(0) == doctest::Approx(2.011).epsilon(.1));
  (void)it.pick();
  CHECK(it.seen(get).latency(0) == doctest::Approx(.011).epsilon(.1));
}

TEST_CASE("a tenth of the calls that awaits something says nothing of the others") {
  bench it(2);
  for (int i = 0; i < 200; ++i) serve(it, i % 2, get, i % 10 == 0 ? 2s : 0ms);
  (void)it.pick();
  CHECK(it.seen().latency(0) < .02);
  CHECK(it.seen().latency(1) < .02);
}

TEST_CASE("a replica whose handlers await ten times as long as their peers' loses its traffic") {
  bench it(3);
  for (int i = 0; i < 20; ++i)
    for (replica_index each = 0; each < 3; ++each) serve(it, each, get, each == 0 ? 500ms : 50ms);
  auto share = it.picks(300);
  CHECK(share[0] == 0);
}
