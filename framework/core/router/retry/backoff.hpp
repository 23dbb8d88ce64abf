// Exponential backoff with full jitter for retries.
//
// The first retry is immediate, because another replica is most likely healthy. Later retries wait for a
// random time, so that callers that failed together do not retry together.
//
// Source: Brooker, "Exponential Backoff and Jitter" (2015).
#pragma once

#include <cstdint>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "router/retry/options.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::retry {

/// Returns the delay before retry number `failover`. The first retry is number 1 and has no delay. `median`
/// is the median round-trip time, or 0 if it is unknown. The delay is at most half of `remaining`, which
/// leaves time for the attempt itself.
duration backoff(std::uint32_t failover, duration median, duration remaining, random_source& random);

/// Returns the delay before retrying a replica that is starting, restarting or leaving. `rejections` is the
/// number of such rejections so far. The delay is at most half of `remaining`.
duration unavailable_backoff(std::uint32_t rejections, duration remaining, random_source& random);

/// Returns the delay that `next` asks for. `counts` is the call's history after `apply`.
duration delay_of(const decision& next, const history& counts, duration median, duration remaining,
                  random_source& random);

}  // namespace troupe::retry
