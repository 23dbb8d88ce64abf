// Tests for `outcome_counts`, which estimates a replica's success rate from the outcomes of its calls.
#include "balancing/stats/outcome_counts.hpp"

#include <doctest/doctest.h>

#include <troupe/random.hpp>

using namespace troupe;
using namespace troupe::balancing;

namespace {

using outcome_kind = outcome_counts::outcome_kind;

/// The outcome counts of one replica that receives ten calls per second.
struct counts_fixture {
  void record_calls(int calls, outcome_kind kind) {
    for (int i = 0; i < calls; ++i) counts.record(kind, baseline.now_seconds += .1);
  }
  /// Returns the success rate that would be estimated after another `delay_seconds` without calls.
  double success_rate(double delay_seconds = 0) const {
    auto future_baseline = baseline;
    future_baseline.now_seconds += delay_seconds;
    return counts.success_rate(future_baseline, settings);
  }

  options settings;
  outcome_counts counts;
  pick_baseline baseline{.now_seconds = 100};
};

}  // namespace

TEST_CASE("a replica without outcomes is assumed to have the mean success rate") {
  counts_fixture fixture;
  for (const double mean : {0., .3, 1.}) {
    fixture.baseline.mean_success_rate = mean;
    CHECK(fixture.success_rate() == doctest::Approx(mean));
  }
}

TEST_CASE("the success rate stays between 0 and 1 and approaches the true rate") {
  counts_fixture fixture;
  random_source random(5);
  fixture.baseline.mean_success_rate = .5;
  for (int i = 0; i < 2000; ++i) {
    fixture.record_calls(1, random.uniform() < .7 ? outcome_kind::success : outcome_kind::failure);
    REQUIRE(fixture.success_rate() >= 0);
    REQUIRE(fixture.success_rate() <= 1);
  }
  CHECK(fixture.success_rate() > .5);
  CHECK(fixture.success_rate() < .85);
}

TEST_CASE("the success rate decays toward the mean of all replicas") {
  counts_fixture fixture;
  fixture.baseline.mean_success_rate = .9;
  fixture.record_calls(100, outcome_kind::failure);
  CHECK(fixture.success_rate() < .1);
  CHECK(fixture.success_rate(10) > fixture.success_rate());
  CHECK(fixture.success_rate(60) > fixture.success_rate(30));
  CHECK(fixture.success_rate(600) == doctest::Approx(.9).epsilon(.02));
}

TEST_CASE("a few outcomes move the success rate less than many") {
  counts_fixture few;
  counts_fixture many;
  few.baseline.mean_success_rate = many.baseline.mean_success_rate = .5;
  few.record_calls(1, outcome_kind::success);
  many.record_calls(50, outcome_kind::success);
  CHECK(few.success_rate() < .7);
  CHECK(many.success_rate() > .9);
}

TEST_CASE("one failure lowers the success rate more if failures are rare overall") {
  counts_fixture rare;
  counts_fixture common;
  common.baseline.mean_success_rate = .9;
  for (auto* replica : {&rare, &common}) replica->record_calls(100, outcome_kind::success);
  const auto drop_after_failure = [](counts_fixture& fixture) {
    const double before = fixture.success_rate();
    fixture.record_calls(1, outcome_kind::failure);
    return before - fixture.success_rate();
  };
  CHECK(drop_after_failure(rare) > .3);
  CHECK(drop_after_failure(common) < .1);
}

TEST_CASE("the penalty after a failure decays and lasts longer after consecutive failures") {
  counts_fixture one_failure;
  counts_fixture three_failures;
  for (auto* replica : {&one_failure, &three_failures}) replica->record_calls(400, outcome_kind::success);
  one_failure.record_calls(1, outcome_kind::failure);
  three_failures.record_calls(3, outcome_kind::failure);
  CHECK(one_failure.success_rate(5) > one_failure.success_rate());
  CHECK(one_failure.success_rate(40) > .95);
  CHECK(three_failures.success_rate(30) < one_failure.success_rate(30) - .05);
}

TEST_CASE("each success cancels the penalty of one preceding failure") {
  counts_fixture fixture;
  fixture.record_calls(400, outcome_kind::success);
  fixture.record_calls(1, outcome_kind::failure);
  CHECK(fixture.success_rate() < .7);
  fixture.record_calls(1, outcome_kind::success);
  CHECK(fixture.success_rate() > .95);
  fixture.record_calls(3, outcome_kind::failure);
  fixture.record_calls(2, outcome_kind::success);
  CHECK(fixture.success_rate() < .8);
  fixture.record_calls(1, outcome_kind::success);
  CHECK(fixture.success_rate() > .95);
}

TEST_CASE("an outage of all replicas does not single out any of them") {
  counts_fixture luckier;
  counts_fixture other;
  for (auto* replica : {&luckier, &other}) {
    replica->record_calls(50, outcome_kind::success);
    replica->baseline.mean_success_rate = .05;
    replica->record_calls(40, outcome_kind::failure);
  }
  luckier.record_calls(1, outcome_kind::success);
  other.record_calls(1, outcome_kind::failure);
  CHECK(luckier.success_rate() - other.success_rate() < .05);
}

TEST_CASE("application errors count as failures only beyond the error rate of the other replicas") {
  counts_fixture fixture;
  fixture.baseline.p25_error_share = .3;
  random_source random(3);
  for (int i = 0; i < 100; ++i)
    fixture.record_calls(1, random.below(10) < 3 ? outcome_kind::error : outcome_kind::success);
  CHECK(fixture.success_rate() > .95);
  fixture.record_calls(100, outcome_kind::error);
  CHECK(fixture.success_rate() < .7);
}

TEST_CASE("a replica whose peers return no errors counts as failing after four errors but not after one") {
  counts_fixture fixture;
  fixture.record_calls(1, outcome_kind::error);
  CHECK(fixture.success_rate() > .6);
  fixture.record_calls(3, outcome_kind::error);
  CHECK(fixture.success_rate() < .4);
  CHECK(fixture.success_rate(120) > .9);  // The errors have decayed, so the replica is tried again.
}
