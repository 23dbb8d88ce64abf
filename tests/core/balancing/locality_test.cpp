// Tests that calls stay near their caller unless the near replicas are queueing, slow or failing. One router
// sends calls at random times to modeled replicas, whose handlers await a resource with a number of slots.
#include <algorithm>
#include <cmath>
#include <map>
#include <vector>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

namespace {

class locality_fixture : public replica_set_fixture {
 public:
  struct server {
    duration work;
    std::vector<time_point> slots;  // the time at which each becomes free
    double failure_rate = 0;
    double in_flight = 0, mean_in_flight = 1, mean_latency = 0;
  };
  struct totals {
    double near_share = 0;    // of the calls that went to the first replica's distance
    double mean_latency = 0;  // in seconds
  };

  locality_fixture(const std::vector<distance>& distances, duration work, std::size_t slots)
      : replica_set_fixture(0), servers(distances.size(), {work, std::vector<time_point>(slots)}) {
    for (const distance locality : distances) add_replica(100, locality);
    run(.1 / to_seconds(work), 20s);
  }

  totals run(double calls_per_second, duration length) {
    double calls = 0, near_calls = 0, seconds = 0;
    for (const time_point end = now + length; now < end; ++calls) {
      advance_to(now + from_seconds(-std::log(1 - random.uniform()) / calls_per_second));
      const picked_replica picked = begin_attempt();
      server& target = servers[picked.replica];
      time_point& slot = *std::ranges::min_element(target.slots);
      slot = std::max(slot, now) + from_seconds(to_seconds(target.work) * random.between(.2, 1.8));
      pending_.emplace(slot, request{picked, now, ++target.in_flight});
      near_calls += replicas.info(picked.replica).distance == replicas.info(0).distance;
      seconds += to_seconds(slot - now);
    }
    return {near_calls / calls, seconds / calls};
  }

  std::vector<server> servers;

 private:
  struct request {
    picked_replica picked;
    time_point started;
    double in_flight;  // at the replica when this request arrived
  };

  void advance_to(time_point time) {
    for (; !pending_.empty() && pending_.begin()->first <= time; pending_.erase(pending_.begin())) {
      const auto& [finished, call] = *pending_.begin();
      now = finished;
      server& target = servers[call.picked.replica];
      const double weight = target.mean_latency > 0 ? 1. / rpc::latency_window : 1;
      target.mean_latency = std::lerp(target.mean_latency, to_seconds(now - call.started), weight);
      target.mean_in_flight = std::lerp(target.mean_in_flight, call.in_flight, weight);
      auto load = make_load_report(target.in_flight, 1, from_seconds(target.mean_latency));
      load.caller_in_flight = target.in_flight--;
      load.recent.concurrency = static_cast<float>(target.mean_in_flight);
      load.spent.suspended = now - call.started;
      end_attempt(call.picked, call.started,
                  random.uniform() < target.failure_rate ? outcome::failure : outcome::success, &load);
    }
    now = time;
  }

  std::multimap<time_point, request> pending_;
};

const std::vector own_and_other_node{distance::this_node, distance::same_zone};
const std::vector two_zones{distance::same_zone,   distance::same_zone,   distance::same_zone,
                            distance::same_region, distance::same_region, distance::same_region};

}  // namespace

TEST_CASE("calls stay in their process until its replica queues, and return afterwards") {
  locality_fixture fixture(own_and_other_node, 1ms, 1);
  CHECK(fixture.run(200, 10s).near_share > .95);
  CHECK(fixture.run(1500, 5s).mean_latency < .003);
  CHECK(fixture.run(200, 10s).near_share > .95);
}

TEST_CASE("calls that overlap without delaying each other stay in their zone") {
  locality_fixture fixture(two_zones, 20ms, 100);
  CHECK(fixture.run(1000, 20s).near_share > .9);
}

TEST_CASE("calls stay in their zone at 30% load, and leave it before it is overloaded") {
  locality_fixture fixture(two_zones, 80ms, 2);
  constexpr double zone_capacity = 75;
  CHECK(fixture.run(.3 * zone_capacity, 100s).near_share > .9);
  CHECK(fixture.run(1.4 * zone_capacity, 100s).mean_latency < .12);
}

TEST_CASE("calls leave a near replica that is slow or failing, and return when it has recovered") {
  for (const auto& distances : {own_and_other_node, {distance::same_zone, distance::same_region}}) {
    for (const bool is_slow : {true, false}) {
      CAPTURE(is_slow);
      locality_fixture fixture(distances, 2ms, 100);
      fixture.servers[0].work = is_slow ? 12ms : 2ms;
      fixture.servers[0].failure_rate = is_slow ? 0 : .15;
      CHECK(fixture.run(50, 60s).near_share < .25);
      fixture.servers[0].work = 2ms;
      fixture.servers[0].failure_rate = 0;
      fixture.run(50, 100s);
      CHECK(fixture.run(50, 10s).near_share > .9);
    }
  }
}

TEST_CASE("a near replica that pauses gets only a few calls") {
  locality_fixture fixture({distance::same_zone, distance::same_region}, 1ms, 1);
  fixture.servers[0].slots = {fixture.now + 1s};
  fixture.run(200, 500ms);
  CHECK(fixture.servers[0].in_flight <= 11);  // of 100; with 200 seeds, it was between 1 and 11
}

TEST_CASE("distance does not move an affinity key from its owner") {
  locality_fixture fixture({distance::this_node, distance::same_zone, distance::remote}, 1ms, 1);
  fixture.settings().weight.zone = 2;
  fixture.run(1, 1s);
  fixture.settings().hash_balance_factor = 1000;
  for (std::uint64_t key = 0; key < 30; ++key)
    CHECK(fixture.pick(args_with_key(key)).replica == fixture.replicas.owner_of(key));
}

TEST_CASE("replicas at one distance have no zone penalty") {
  const locality_fixture fixture({distance::remote, distance::remote}, 1ms, 1);
  CHECK(fixture.term_value(0, score_term::zone) == 0);
}
