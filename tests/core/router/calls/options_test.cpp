// Tests for the validation of routing options.
#include "router/calls/options.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::router;

}  // namespace

TEST_CASE("invalid routing options are rejected") {
  CHECK(options{}.validate());
  const auto is_rejected = [](auto change) {
    options config;
    change(config);
    return !config.validate();
  };
  CHECK(is_rejected([](options& candidate) { candidate.max_calls = 1; }));
  CHECK(is_rejected([](options& candidate) { candidate.max_calls = (1u << 18) + 1; }));
  CHECK(is_rejected([](options& candidate) { candidate.wait_for_ready_timeout = -1s; }));
  CHECK(is_rejected([](options& candidate) { candidate.stall_hedge_p99_multiplier = .5; }));
  CHECK(is_rejected([](options& candidate) { candidate.min_stall_hedge_delay = 0s; }));
  CHECK(is_rejected([](options& candidate) { candidate.retry.max_attempts = 0; }));
  CHECK(is_rejected([](options& candidate) { candidate.balancing_tuning.score_tolerance = 2; }));
}
