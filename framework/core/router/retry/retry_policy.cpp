#include "router/retry/retry_policy.hpp"

#include <algorithm>

namespace troupe::retry {

namespace {

using rpc::attempt_outcome;

/// If this many replicas were lost while executing a call, the call itself may be crashing them (a poison
/// call). It then gets only one more attempt, after a pause in case the cause was an unrelated outage.
constexpr std::uint32_t poison_call_losses = 2;
/// A call follows this many redirects to a virtual actor's owner at once, and later ones after a backoff.
constexpr std::uint32_t max_immediate_redirects = 3;

delay_kind backoff_for(const facts& known) {
  if (known.lost_attempts >= poison_call_losses) return delay_kind::poison_call_pause;
  return is_temporarily_unavailable(known.outcome, known.code) ? delay_kind::unavailable_backoff
                                                               : delay_kind::backoff;
}

/// One replica's rejection or advice does not show that the whole service is overloaded. The best other
/// replica must be shedding too, or the router must be throttling calls or have no other replica to try.
bool is_service_overloaded(const facts& known) {
  // The call would wait in a second queue, and could succeed there only by displacing another call. Only a
  // critical call is worth that.
  if (known.was_shed && known.is_next_replica_shedding && !known.is_critical) return true;
  if (known.is_discouraged) return known.is_throttling || !known.has_untried_replica;
  return known.code == code::resource_exhausted && known.is_throttling && !known.has_untried_replica;
}

retry_cost cost_of(const facts& known) {
  if (known.outcome == attempt_outcome::never_sent || known.outcome == attempt_outcome::redirected)
    return retry_cost::none;
  if (known.is_discouraged || known.outcome == attempt_outcome::responded) return retry_cost::token;
  // When a replica dies, all calls to it are lost at once. Their retries replace load, and add none. A
  // virtual actor may move several times, and other calls have one free retry.
  if (known.outcome == attempt_outcome::lost && known.target == target_kind::owner)
    return retry_cost::free_retry;
  if (known.is_abandoned) return retry_cost::token;
  return known.history.has_used_free_retry ? retry_cost::token : retry_cost::free_retry;
}

std::uint8_t incremented(std::uint8_t count) { return std::min<std::uint8_t>(count, 99) + 1; }

/// The initial backoff is the median latency, clamped to this range. It doubles with each further retry.
constexpr duration min_initial_backoff = 5ms, max_initial_backoff = 50ms;
/// The upper bound of the exponential backoff between retries.
constexpr duration max_backoff = 1s;
constexpr duration poison_call_pause = 500ms;

/// Returns a delay that is uniform in [0, min(base * 2^doublings, max_delay)), capped at half of `remaining`.
duration jittered_delay(duration base, std::uint32_t doublings, duration max_delay, duration remaining,
                        random_source& random) {
  const duration upper_bound = std::min(base * (std::int64_t{1} << std::min(doublings, 10u)), max_delay);
  const auto delay = std::chrono::duration_cast<duration>(upper_bound * random.uniform());
  return std::max(duration{0}, std::min(delay, remaining / 2));
}

}  // namespace

decision decide(const facts& known) {
  if (known.is_final) return {stop_reason::final_rejection};
  if (rpc::may_have_executed(known.outcome) && !may_overlap(known.idempotency))
    return {stop_reason::non_idempotent};
  if (known.target == target_kind::node && known.owner == owner_claim::other_node)
    return {stop_reason::wrong_node};

  // These failures are not caused by the call, and are normal during a restart or an upgrade.
  const bool is_unavailable = is_temporarily_unavailable(known.outcome, known.code);
  const bool is_unimplemented =
      known.outcome == attempt_outcome::rejected && known.code == code::unimplemented;
  const bool is_actor_moving = known.target == target_kind::owner && (is_unavailable || known.is_abandoned);
  const bool is_exempt = is_unavailable || is_unimplemented || is_actor_moving;
  if (!known.has_time_left) return {stop_reason::deadline, is_exempt};
  if (is_actor_moving) {
    const bool is_immediate =
        known.owner != owner_claim::same_node && known.history.exempt_attempts < max_immediate_redirects;
    return {.is_exempt = true, .delay = is_immediate ? delay_kind::none : backoff_for(known)};
  }
  if (is_unimplemented) {
    // A replica that lacks a method will still lack it later, so only another replica can help.
    const bool may_exist_elsewhere = known.has_untried_replica && known.may_have_method &&
                                     known.history.exempt_attempts + 1u < max_uncounted_attempts;
    return {may_exist_elsewhere ? stop_reason::none : stop_reason::unimplemented, true};
  }

  if (is_service_overloaded(known)) return {stop_reason::overloaded, is_exempt};
  const auto cost = cost_of(known);
  if (cost != retry_cost::none &&
      (known.counted_attempts - is_exempt >= known.max_attempts || known.lost_attempts > poison_call_losses))
    return {known.lost_attempts >= poison_call_losses ? stop_reason::poison_call
                                                      : stop_reason::attempts_exhausted,
            is_exempt};
  // Another replica is most likely healthy, so the first failover has no backoff.
  const bool is_immediate =
      known.has_untried_replica && (cost == retry_cost::none || known.history.failovers == 0);
  return {
      .is_exempt = is_exempt, .cost = cost, .delay = is_immediate ? delay_kind::none : backoff_for(known)};
}

history apply(history before, attempt_outcome outcome, const decision& next) {
  history after = before;
  if (next.is_exempt) after.exempt_attempts = incremented(before.exempt_attempts);
  if (next.stop != stop_reason::none) return after;
  if (outcome == attempt_outcome::never_sent)
    after.consecutive_unsent = incremented(before.consecutive_unsent);
  if (next.cost == retry_cost::none) return after;
  after.failovers = incremented(before.failovers);
  after.consecutive_unsent = 0;
  after.has_used_free_retry |= next.cost == retry_cost::free_retry;
  return after;
}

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
