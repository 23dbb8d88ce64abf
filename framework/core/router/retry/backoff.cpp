#include "router/retry/backoff.hpp"

#include <algorithm>

namespace troupe::retry {

namespace {

/// The initial backoff is the median latency, clamped to this range. It doubles with each further retry.
constexpr duration min_initial_backoff = 5ms, max_initial_backoff = 50ms;
/// The upper bound of the exponential backoff between retries.
constexpr duration max_backoff = 1s;
constexpr duration poison_call_pause = 500ms;

/// Returns a delay that is uniform in [0, min(base * 2^doublings, max_delay)), capped at half of `remaining`.
duration jittered_delay(duration base, std::uint32_t doublings, duration max_delay, duration remaining,
                        random_source& random) {
  const duration upper_bound = std::min(base * (std::int64_t{1} << std::min(doublings, 10u)), max_delay);
  const duration delay{
      static_cast<duration::rep>(static_cast<double>(upper_bound.count()) * random.uniform())};
  return std::max(duration{0}, std::min(delay, remaining / 2));
}

}  // namespace

duration backoff(std::uint32_t failover, duration median, duration remaining, random_source& random) {
  if (failover <= 1) return duration{0};
  const duration base = std::clamp(median, min_initial_backoff, max_initial_backoff);
  return jittered_delay(base, failover - 2, max_backoff, remaining, random);
}

duration unavailable_backoff(std::uint32_t rejections, duration remaining, random_source& random) {
  return jittered_delay(min_initial_backoff, std::max(1u, rejections) - 1, options::max_unavailable_backoff,
                        remaining, random);
}

duration delay_of(const decision& next, const history& counts, duration median, duration remaining,
                  random_source& random) {
  switch (next.delay) {
    case delay_kind::none:
      break;
    case delay_kind::backoff: {
      const std::uint32_t round =
          next.cost == retry_cost::none ? counts.consecutive_unsent + 1u : counts.failovers;
      return backoff(std::max(round, 2u), median, remaining, random);
    }
    case delay_kind::unavailable_backoff:
      return unavailable_backoff(counts.exempt_attempts, remaining, random);
    case delay_kind::poison_call_pause:
      return std::min(poison_call_pause, remaining / 2);
  }
  return duration::zero();
}

}  // namespace troupe::retry
