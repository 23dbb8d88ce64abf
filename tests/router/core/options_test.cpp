// Options that make no sense.
#include <doctest/doctest.h>

#include <troupe/router/core/options.hpp>

namespace {

using namespace troupe;
using namespace troupe::router;

}  // namespace

TEST_CASE("routing options that make no sense are refused by name") {
  CHECK(options{}.validate());
  const auto refused = [](auto change) {
    options wrong;
    change(wrong);
    return !wrong.validate();
  };
  CHECK(refused([](options& o) { o.max_calls = 1; }));
  CHECK(refused([](options& o) { o.max_calls = (1u << 24) + 1; }));
  CHECK(refused([](options& o) { o.wait_for_ready_timeout = -1s; }));
  CHECK(refused([](options& o) { o.stall_hedge_p99_multiplier = .5; }));
  CHECK(refused([](options& o) { o.min_stall_hedge_delay = 0s; }));
  CHECK(refused([](options& o) { o.max_reconnect_backoff = 1ms; }));
  CHECK(refused([](options& o) { o.retry.max_attempts = 0; }));
  CHECK(refused([](options& o) { o.balancing.score_tolerance = 2; }));
}
