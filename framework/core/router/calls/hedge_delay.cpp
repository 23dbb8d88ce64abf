#include "router/calls/hedge_delay.hpp"

#include <algorithm>

#include "router/calls/attempt.hpp"
#include "router/calls/timer_wheel.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

/// Returns the longest wait before an attempt without a response is hedged. This is a third of the time to
/// the deadline, so that the second attempt still has time to finish. The result is never below the method's
/// p99 latency, so that normal calls are not hedged.
duration max_stall_delay(const call_state& call, duration p99, time_point since) {
  return std::max((call.spec.deadline - since) / 3, std::max(p99, timer_wheel::tick));
}

}  // namespace

duration stall_delay(const options& settings, const call_state& call, const service_state& service,
                     time_point since) {
  const duration p99 = service.replicas.p99_round_trip(call.group());
  const duration baseline = p99 > 0s
                                ? duration{static_cast<duration::rep>(static_cast<double>(p99.count()) *
                                                                      settings.stall_hedge_p99_multiplier)}
                                : settings.default_stall_hedge_delay;
  return std::min(std::max(baseline, settings.min_stall_hedge_delay), max_stall_delay(call, p99, since));
}

bool is_slow_work(const call_state& call, const service_state& service, duration threshold, time_point now) {
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    const attempt_state& state = call.states[i];
    if (!state.in_flight) continue;
    const time_point started = call.records[i].started;
    if (now - started >= max_stall_delay(call, service.replicas.p99_round_trip(call.group()), started))
      return false;
    if (!is_replica_present(state, service) ||
        !service.replicas.is_keeping_up(state.picked.replica, call.group(), threshold, now))
      return false;
  }
  return true;
}

bool had_enough_time(const call_state& call, std::size_t attempt, const service_state& service,
                     time_point now) {
  const attempt_state& state = call.states[attempt];
  const duration p99 = service.replicas.p99_round_trip(call.group());
  if (p99 <= 0s || !is_replica_present(state, service)) return false;
  const duration queue_time = service.replicas.queue_time(state.picked.replica, call.group());
  return now - call.records[attempt].started >= 2 * std::max(p99, queue_time);
}

hedge_check first_hedge_check(const options& settings, const call_state& call, const service_state& service,
                              time_point now) {
  if (call.has_owner() || call.spec.traits.is_long_poll) return {};
  if (!retry::may_overlap(call.spec.traits.idempotency) ||
      call.spec.traits.hedge_on_stall == rpc::stall_hedging::off)
    return {};
  const time_point stall_time = now + stall_delay(settings, call, service, now);
  if (call.spec.traits.hedge == rpc::hedging::off || call.hedge == call_state::hedge::decided)
    return {stall_time};
  const duration p95 = service.replicas.p95_round_trip(call.group());
  if (p95 <= 0s || now + p95 >= stall_time) return {stall_time};
  return {now + p95, true};
}

}  // namespace troupe::router
