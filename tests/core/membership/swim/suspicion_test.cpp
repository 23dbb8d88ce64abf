// Tests for the suspicion timeout and how confirmations shorten it.
#include "membership/swim/suspicion.hpp"

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

options lifeguard_options() {
  options config;
  config.suspicion_multiplier = 4;
  return config;
}

}  // namespace

TEST_CASE("independent confirmations shorten a suspicion from its maximum to its minimum timeout") {
  const auto bounds = suspicion_bounds_for(lifeguard_options(), 100);
  CHECK(bounds.min_timeout == 8s);  // multiplier 4 * log10(100 members) * 1 s
  CHECK(bounds.max_timeout == 48s);
  REQUIRE(bounds.confirmations == 3);
  suspicion timer({1}, reporter_trust::trusted, bounds, start);
  CHECK(timer.deadline() == start + 48s);
  CHECK_FALSE(timer.confirm({1}, reporter_trust::trusted, start));
  CHECK(timer.confirm({2}, reporter_trust::trusted, start));
  const auto after_one_confirmation = timer.deadline();
  // One of three confirmations moves the timeout halfway from 48 s to 8 s: log(1 + 1) / log(3 + 1) = 0.5.
  CHECK(after_one_confirmation == start + 28s);
  CHECK(timer.confirm({3}, reporter_trust::trusted, start));
  CHECK(timer.deadline() < after_one_confirmation);
  CHECK(timer.confirm({4}, reporter_trust::trusted, start));
  CHECK(timer.deadline() == start + 8s);
  CHECK_FALSE(timer.confirm({5}, reporter_trust::trusted, start));
  timer.postpone(2s);
  CHECK(timer.deadline() == start + 10s);
}

TEST_CASE("a suspicion starts at its minimum timeout if the cluster is too small for confirmations") {
  for (const std::size_t live_count : {1, 2, 3, 4}) {
    suspicion timer({1}, reporter_trust::trusted, suspicion_bounds_for(lifeguard_options(), live_count),
                    start);
    CHECK(timer.deadline() == start + 4s);
    CHECK(timer.has_single_reporter());
    CHECK_FALSE(timer.confirm({2}, reporter_trust::trusted, start));
    // The second member's report does not shorten the suspicion timeout, but the report is recorded in case
    // the cluster grows.
    CHECK_FALSE(timer.has_single_reporter());
  }
  CHECK(suspicion_bounds_for({}, 5).confirmations == 3);
}
