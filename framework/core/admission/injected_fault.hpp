// Fault injection for one service: delays, rejects or fails requests, to test how callers cope.
#pragma once

#include <cstdint>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

namespace troupe::admission {

struct injected_fault {
  duration delay{0};  // added to each request before it is passed to the service
  // The percentages of requests to reject and to fail; their sum is at most 100. A rejected request is
  // reported as not executed, which exercises failover. A failed request gets an error as if it had been
  // executed, which exercises the caller's error handling.
  unsigned reject_percent = 0;
  unsigned fail_percent = 0;

  enum class effect : std::uint8_t { none, reject, fail };
  /// Randomly decides whether the next request is rejected, fails or is unaffected. Does not advance `random`
  /// if both percentages are 0.
  effect draw_effect(random_source& random) const {
    if (reject_percent + fail_percent == 0) return effect::none;
    const auto roll = random.below(100);
    return roll < reject_percent                  ? effect::reject
           : roll < reject_percent + fail_percent ? effect::fail
                                                  : effect::none;
  }
};

}  // namespace troupe::admission
