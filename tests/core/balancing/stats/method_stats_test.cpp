// Tests for `method_stats`, which holds the latency and success statistics of one RPC method across replicas.
#include "balancing/stats/method_stats.hpp"

#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

namespace {

/// The statistics of one method, for three replicas.
struct method_fixture {
  method_fixture() {
    for (replica_index i = 0; i < 3; ++i) {
      method.reset(i, true);
      replicas[i].apply_load({}, now_seconds);
    }
  }
  /// Records `count` responses with the given service time and 1 ms of network latency.
  void record_responses(int count, duration service_time) {
    for (int i = 0; i < count; ++i)
      method.record_round_trip(service_time + 1ms, 1, false, time_point{from_seconds(now_seconds)});
    for (replica_index i = 0; i < 3; ++i)
      method.times(i).apply({.recent = {.service_time = service_time, .concurrency = 1}}, replicas[i]);
  }
  void refresh() {
    method.refresh_times(replicas, now_seconds, scratch);
    method.refresh(replicas, 0, now_seconds, scratch);
  }

  double now_seconds = 50;
  options settings;
  std::vector<replica_stats> replicas = std::vector<replica_stats>(3);
  std::vector<double> scratch;
  method_stats method{settings, 1};
};

}  // namespace

TEST_CASE("method statistics use defaults before the first response") {
  method_fixture fixture;
  fixture.refresh();
  CHECK(fixture.method.round_trip().median == 0s);
  CHECK(fixture.method.round_trip().p99 == 0s);
  CHECK(fixture.method.baseline().failure_penalty > 0);
  CHECK_FALSE(fixture.method.is_slow(1000));
}

TEST_CASE("round-trip percentiles reflect only recent responses") {
  method_fixture fixture;
  fixture.record_responses(96, 9ms);
  fixture.record_responses(4, 499ms);
  fixture.refresh();
  CHECK(fixture.method.round_trip().median > 7ms);
  CHECK(fixture.method.round_trip().median < 13ms);
  CHECK(fixture.method.round_trip().p95 < 13ms);
  CHECK(fixture.method.round_trip().p99 > 350ms);
  fixture.now_seconds += 120;
  fixture.record_responses(100, 1ms);
  fixture.refresh();
  CHECK(fixture.method.round_trip().median < 3ms);
  CHECK(fixture.method.round_trip().p99 < 13ms);
}

TEST_CASE("the failure penalty is at least ten median round trips and rises with tail latency") {
  method_fixture fixture;
  fixture.record_responses(200, 10ms);
  fixture.refresh();
  CHECK(fixture.method.baseline().failure_penalty > .09);
  CHECK(fixture.method.baseline().failure_penalty < .2);
  fixture.record_responses(20, 2s);
  fixture.refresh();
  CHECK(fixture.method.baseline().failure_penalty > 1.5);
}

TEST_CASE("a call is slow only if it takes far longer than is usual for its method") {
  method_fixture fixture;
  fixture.record_responses(50, 300ms);
  fixture.refresh();
  CHECK(fixture.method.is_slow(4));
  CHECK_FALSE(fixture.method.is_slow(1));
  fixture.now_seconds += 120;
  fixture.record_responses(50, 10ms);
  fixture.refresh();
  CHECK(fixture.method.is_slow(1));
  CHECK_FALSE(fixture.method.is_slow(.05));
}

TEST_CASE(
    "a refresh of the medians is due initially and after the interval, an invalidation or the first "
    "response") {
  method_fixture fixture;
  CHECK(fixture.method.is_refresh_due(fixture.now_seconds, .01));
  fixture.refresh();
  CHECK_FALSE(fixture.method.is_refresh_due(fixture.now_seconds, .01));
  CHECK_FALSE(fixture.method.is_refresh_due(fixture.now_seconds + .009, .01));
  CHECK(fixture.method.is_refresh_due(fixture.now_seconds + .011, .01));
  fixture.method.invalidate();
  CHECK(fixture.method.is_refresh_due(fixture.now_seconds, .01));
  fixture.refresh();
  fixture.record_responses(1, 10ms);
  CHECK(fixture.method.is_refresh_due(fixture.now_seconds, .01));
  fixture.refresh();
  fixture.record_responses(1, 10ms);
  CHECK_FALSE(fixture.method.is_refresh_due(fixture.now_seconds, .01));
}

TEST_CASE("outcomes are counted per replica and a new replica starts at the mean success rate") {
  method_fixture fixture;
  for (int i = 0; i < 20; ++i) {
    fixture.method.counts(0).record(outcome_counts::outcome_kind::success, fixture.now_seconds);
    fixture.method.counts(1).record(outcome_counts::outcome_kind::failure, fixture.now_seconds);
  }
  fixture.refresh();
  const auto success_rate = [&](replica_index i) {
    return fixture.method.counts(i).success_rate(fixture.method.baseline(), fixture.settings);
  };
  CHECK(fixture.method.baseline().mean_success_rate == doctest::Approx(.5).epsilon(.1));
  CHECK(success_rate(0) > .9);
  CHECK(success_rate(1) < .1);
  CHECK(success_rate(2) == doctest::Approx(fixture.method.baseline().mean_success_rate));
  fixture.method.reset(1, true);
  CHECK(success_rate(1) == doctest::Approx(fixture.method.baseline().mean_success_rate));
  fixture.method.clear_outcomes(0, fixture.now_seconds);
  CHECK(success_rate(0) == doctest::Approx(fixture.method.baseline().mean_success_rate));
}

TEST_CASE("the cost percentiles come from replicas that have responded and rise with failures") {
  method_fixture fixture;
  fixture.record_responses(50, 10ms);
  fixture.replicas[0].has_responded = fixture.replicas[1].has_responded = true;
  fixture.refresh();
  const auto healthy_cost = fixture.method.baseline().p75_cost;
  CHECK(fixture.method.baseline().median_cost <= healthy_cost);
  for (replica_index i = 0; i < 2; ++i)
    for (int n = 0; n < 20; ++n)
      fixture.method.counts(i).record(outcome_counts::outcome_kind::failure, fixture.now_seconds);
  fixture.refresh();
  CHECK(fixture.method.baseline().median_cost > 2 * healthy_cost);
}

TEST_CASE("preparing a pick updates the time and the mean load but not the medians") {
  method_fixture fixture;
  fixture.record_responses(50, 10ms);
  fixture.refresh();
  const auto before = fixture.method.baseline();
  fixture.method.prepare_pick(fixture.now_seconds + .005, 6, 3, false);
  CHECK(fixture.method.baseline().now_seconds == fixture.now_seconds + .005);
  CHECK(fixture.method.baseline().mean_load == doctest::Approx(2));
  CHECK(fixture.method.baseline().median_cost == before.median_cost);
}
