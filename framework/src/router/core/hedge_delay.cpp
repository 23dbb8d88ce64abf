#include "router/core/hedge_delay.hpp"

#include <algorithm>

#include "router/core/attempt.hpp"
#include "router/core/timer_wheel.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

/// Early enough for a backup to be done in time, but not before most are done without one.
duration latest_backup_after(const call_state& call, const service_state& service, time_point since) {
  const duration p99 = service.replicas.p99_round_trip(call.group());
  return std::max({(call.spec.deadline - since) / 3, p99, timer_wheel::tick});
}

}  // namespace

duration stall_after(const options& settings, const call_state& call, const service_state& service,
                     time_point since) {
  const duration p99 = service.replicas.p99_round_trip(call.group());
  const duration usual = p99 > 0s ? duration{static_cast<duration::rep>(static_cast<double>(p99.count()) *
                                                                        settings.stall_hedge_p99_multiplier)}
                                  : settings.default_stall_hedge_delay;
  return std::min(std::max(usual, settings.min_stall_hedge_delay), latest_backup_after(call, service, since));
}

bool is_long_work(const call_state& call, const service_state& service, duration lately, time_point now) {
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    const attempt_state& each = call.states[i];
    if (!each.under_way) continue;
    const time_point began = call.records[i].started;
    if (now - began >= latest_backup_after(call, service, began)) return false;
    if (!is_replica_there(each, service) ||
        !service.replicas.keeps_up(each.picked.replica, call.group(), lately, now))
      return false;
  }
  return true;
}

bool had_enough_time(const call_state& call, std::size_t attempt, const service_state& service,
                     time_point now) {
  const attempt_state& state = call.states[attempt];
  const duration p99 = service.replicas.p99_round_trip(call.group());
  if (p99 <= 0s || !is_replica_there(state, service)) return false;
  const duration queue_time = service.replicas.queue_time(state.picked.replica, call.group());
  return now - call.records[attempt].started >= 2 * std::max(p99, queue_time);
}

first_look first_look_at(const options& settings, const call_state& call, const service_state& service,
                         time_point now) {
  if (call.has_owner) return {};
  if (!retry::may_overlap(call.spec.traits.idempotency) ||
      call.spec.traits.hedge_on_stall == rpc::stall_hedging::off)
    return {};
  const time_point stalled = now + stall_after(settings, call, service, now);
  if (call.spec.traits.hedge == rpc::hedging::off || call.hedge == call_state::hedge::settled)
    return {stalled};
  const duration p95 = service.replicas.p95_round_trip(call.group());
  if (p95 <= 0s || now + p95 >= stalled) return {stalled};
  return {now + p95, true};
}

}  // namespace troupe::router
