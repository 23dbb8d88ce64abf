// Tests for load probes, with which a router asks replicas for their current load: which replica is probed,
// and how often. Probes share a token bucket with redirects (requests that a busy replica returns
// unexecuted).
#include "balancing/probing.hpp"

#include <cmath>
#include <map>
#include <numeric>
#include <set>
#include <vector>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;

namespace {

struct probing_fixture {
  explicit probing_fixture(double probes_per_call = .5) { settings.probes_per_call = probes_per_call; }

  /// Picks probe targets until the probe budget is used up, and returns the number of probes.
  int draw_probes() {
    int drawn = 0;
    while (const auto target = prober.pick_target(candidates, random)) {
      ++drawn;
      ++probes_per_replica[*target];
    }
    return drawn;
  }
  void record_picks(int picks) {
    for (int i = 0; i < picks; ++i) prober.on_pick();
  }

  options settings;
  probing prober{settings};
  std::vector<replica_index> candidates{0, 1, 2, 3};
  std::map<replica_index, int> probes_per_replica;
  random_source random{3};
};

}  // namespace

TEST_CASE("each pick adds probes_per_call tokens to the probe budget") {
  for (const double probes_per_call : {.1, .5, 1., 2.}) {
    CAPTURE(probes_per_call);
    probing_fixture fixture(probes_per_call);
    CHECK(fixture.draw_probes() == 0);
    int probes = 0;
    for (int call = 1; call <= 1000; ++call) {
      fixture.prober.on_pick();
      probes += fixture.draw_probes();
      REQUIRE(probes <= probes_per_call * call + 1e-6);
    }
    CHECK(probes >= probes_per_call * 1000 - 2);
  }
}

TEST_CASE("setting probes_per_call to zero disables probes and redirects") {
  probing_fixture fixture(0);
  fixture.record_picks(1000);
  CHECK(fixture.draw_probes() == 0);
  CHECK_FALSE(fixture.prober.can_redirect());
}

TEST_CASE("unused probe tokens accumulate only up to a small burst") {
  probing_fixture fixture;
  fixture.record_picks(1000);
  const int burst = fixture.draw_probes();
  CHECK(burst >= 2);
  CHECK(burst <= 10);
}

TEST_CASE("redirects stop when their budget runs out and still leave one probe per ten calls") {
  probing_fixture fixture;
  int redirects = 0, probes = 0;
  constexpr int calls = 2000;
  for (int call = 0; call < calls; ++call) {
    fixture.prober.on_pick();
    while (fixture.prober.can_redirect() && redirects < 10 * calls) {
      ++redirects;
      fixture.prober.on_redirect();
      fixture.prober.on_pick();
    }
    probes += fixture.draw_probes();
  }
  CHECK(redirects + probes <= .5 * calls + 20);
  CHECK(redirects > .3 * calls);
  CHECK(probes >= .09 * calls);
}

TEST_CASE("all replicas are probed equally often") {
  probing_fixture fixture;
  constexpr int calls = 40'000;
  for (int call = 0; call < calls; ++call) {
    fixture.prober.on_pick();
    fixture.draw_probes();
  }
  REQUIRE(fixture.probes_per_replica.size() == 4);
  const double mean = calls / 8.;
  for (const auto& [replica, count] : fixture.probes_per_replica)
    CHECK(std::abs(count - mean) < 5 * std::sqrt(mean));
}

TEST_CASE("no probe is sent if there are fewer than two candidates") {
  probing_fixture fixture;
  fixture.candidates = {2};
  fixture.record_picks(100);
  CHECK(fixture.draw_probes() == 0);
  fixture.candidates.clear();
  CHECK(fixture.draw_probes() == 0);
}

TEST_CASE("a replica is not probed again until it responds or one second has passed") {
  probing_fixture fixture;
  constexpr time_point start{1000s};
  for (replica_index i = 0; i < 2; ++i) fixture.prober.reset(i);
  CHECK_FALSE(fixture.prober.finish_probe(1));  // No probe was in flight.
  CHECK(fixture.prober.try_start_probe(1, start));
  CHECK_FALSE(fixture.prober.try_start_probe(1, start + 900ms));
  CHECK(fixture.prober.try_start_probe(0, start + 900ms));
  CHECK(fixture.prober.try_start_probe(1, start + 1s));
  CHECK(fixture.prober.finish_probe(1));
  CHECK_FALSE(fixture.prober.finish_probe(1));
  CHECK(fixture.prober.try_start_probe(1, start + 1s));
}

TEST_CASE("a new replica does not inherit the probe in flight of the previous replica at its index") {
  probing_fixture fixture;
  constexpr time_point start{1000s};
  fixture.prober.reset(0);
  fixture.prober.try_start_probe(0, start);
  fixture.prober.reset(0);
  CHECK_FALSE(fixture.prober.finish_probe(0));
  CHECK(fixture.prober.try_start_probe(0, start));
}

TEST_CASE("probes are sent only if they can change a pick") {
  const auto probes_in_ten_seconds = [](policy_kind kind, double other_load, pick_args args = {}) {
    test::replica_set_fixture fixture(2, kind);
    const rpc::load_report load = test::make_load_report(1 + other_load);
    int probes = 0;
    for (int i = 0; i < 1000; ++i) {
      fixture.pick(args);
      if (const auto target = fixture.replicas.next_probe_target(fixture.random, fixture.now += 10ms)) {
        fixture.replicas.on_probe_response(*target, fixture.replicas.generation_of(*target), load,
                                           fixture.now);
        ++probes;
      }
    }
    return probes;
  };
  CHECK(probes_in_ten_seconds(policy_kind::dynamic_score, 1) == 500);
  CHECK(probes_in_ten_seconds(policy_kind::dynamic_score, 0) == 20);
  CHECK(probes_in_ten_seconds(policy_kind::dynamic_score, 1, {.pinned_node = {1000}}) == 0);
  for (const auto kind : {policy_kind::round_robin, policy_kind::weighted, policy_kind::least_request})
    CHECK(probes_in_ten_seconds(kind, 1) == 0);
}

TEST_CASE("a busy replica is probed only if its load report is older than a typical request takes") {
  test::replica_set_fixture fixture(2);
  const rpc::load_report load = test::make_load_report(2, 1, 20ms);
  for (int i = 0; i < 10; ++i) fixture.complete_call(i % 2 == 0 ? 0 : 1, 20ms, outcome::success, &load);
  const auto probed_replicas = [&] {
    std::set<replica_index> probed;
    for (int i = 0; i < 100; ++i) {
      fixture.pick();
      if (const auto target = fixture.replicas.next_probe_target(fixture.random, fixture.now))
        probed.insert(*target);
    }
    return probed;
  };
  fixture.now += 10ms;  // The report of replica 0 is now 30 ms old, and that of replica 1 is 10 ms old.
  CHECK(probed_replicas() == std::set<replica_index>{0});
  fixture.replicas.on_probe_response(0, fixture.replicas.generation_of(0), load, fixture.now);
  CHECK(probed_replicas().empty());
  fixture.now += 15ms;
  CHECK(probed_replicas() == std::set<replica_index>{1});
}
