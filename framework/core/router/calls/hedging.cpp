#include "router/calls/hedging.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "router/calls/attempt.hpp"
#include "router/calls/roll_call.hpp"
#include "router/calls/timer_wheel.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

/// Returns true if the call has an attempt in flight on a responsive node other than `excluded`.
bool has_responsive_attempt(const call_state& call, node_id excluded, const node_table& nodes) {
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    const node_id attempt_node = call.records[i].node;
    if (!call.states[i].in_flight || attempt_node == excluded) continue;
    if (const node_state* node = nodes.find(attempt_node); node != nullptr && !node->unresponsive)
      return true;
  }
  return false;
}

// Returns true if the call may start another attempt. A call gets one attempt beyond `max_attempts` if all
// its attempts in flight are on unresponsive nodes, because an unresponsive node does not suggest that the
// next replica will fail too. It gets only one extra attempt, because the call itself may be what hangs the
// replicas.
bool has_attempts_left(const call_state& call, const node_table& nodes) {
  const auto attempts = call.counted_attempts();
  const auto max_attempts = call.spec.max_attempts;
  if (attempts < max_attempts) return true;
  const bool allows_extra_attempt = max_attempts > 1 && max_attempts < retry::options::max_attempts_limit;
  return attempts == max_attempts && allows_extra_attempt && !has_responsive_attempt(call, {}, nodes);
}

/// Returns true if a hedge would only take the place of the call's single attempt, and so add no load.
bool is_failover(const call_state& call, const node_table& nodes) {
  if (call.attempts_in_flight != 1) return false;
  const auto attempt = std::ranges::find_if(call.states, &attempt_state::in_flight) - call.states.begin();
  const node_state* const node = nodes.find(call.records[static_cast<std::size_t>(attempt)].node);
  return node == nullptr || node->seems_lost();
}

/// Picks a replica that the call has not tried, and pays for the attempt from the retry budget. If
/// `version_group` is set, the replica must be in that group. A hedge that replaces an attempt on an
/// unresponsive node adds no load, so it may also go to a replica at which calls stall.
hedge_plan pick_within_budget(call_state& call, service_state& service, const node_table& nodes,
                              random_source& random, time_point now,
                              std::optional<std::uint32_t> version_group = {}) {
  const auto picked = pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  if (!picked) return {};
  if (version_group && service.split.group_of(picked->replica) != *version_group) return {};
  const duration timeout = call.spec.deadline - call.started;
  if (service.hedges.is_stalling({call.method_index, picked->replica}, now - timeout) &&
      has_responsive_attempt(call, {}, nodes))
    return {};
  if (const auto until = wait_for_answer(call, *picked, service, nodes, now); until != never)
    return {.replica = std::nullopt, .wait_until = until};
  const bool is_free = is_failover(call, nodes) && !std::exchange(call.retries.has_used_free_retry, true);
  if (!is_free && !service.budget->spend(now)) return {.replica = std::nullopt, .budget_exhausted = true};
  return {.replica = picked};
}

/// Returns the method's `latency`, stretched for a call whose stated cost is above the method's usual one.
duration for_cost_of(const call_state& call, const service_state& service, duration latency) {
  if (call.spec.cost == rpc::no_cost) return latency;
  const double factor = call.spec.cost / service.replicas.round_trip(call.group()).work;
  return std::chrono::duration_cast<duration>(latency * std::max(factor, 1.));
}

duration p99_of(const call_state& call, const service_state& service) {
  return for_cost_of(call, service, service.replicas.round_trip(call.group()).p99);
}

/// Returns the longest wait before an attempt without a response is hedged. This is a third of the time to
/// the deadline, so that the second attempt still has time to finish. The result is never below the method's
/// p99 latency, so that normal calls are not hedged.
duration max_stall_delay(const call_state& call, duration p99, time_point since) {
  return std::max((call.spec.deadline - since) / 3, std::max(p99, timer_wheel::tick));
}

bool is_hedged_on_stall(const call_state& call) {
  const auto& traits = call.spec.traits;
  return traits.hedges_on_stall() && retry::may_overlap(traits.idempotency) && !traits.is_long_poll &&
         !call.has_owner();
}

/// A replica cannot warm up if its slow calls are cancelled, so they are hedged only after `max_stall_delay`.
bool is_warming_up(const attempt_state& state, const service_state& service, time_point now) {
  return is_replica_present(state, service) && service.replicas.is_in_slow_start(state.picked, now);
}

}  // namespace

duration stall_delay(const options& settings, const call_state& call, const service_state& service,
                     time_point since) {
  const duration p99 = p99_of(call, service);
  const duration baseline =
      p99 > 0s ? std::chrono::duration_cast<duration>(p99 * settings.stall_hedge_p99_multiplier)
               : for_cost_of(call, service, settings.default_stall_hedge_delay);
  return std::min(std::max(baseline, settings.min_stall_hedge_delay), max_stall_delay(call, p99, since));
}

bool is_slow_work(const call_state& call, const service_state& service, duration threshold, time_point now) {
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    const attempt_state& state = call.states[i];
    if (!state.in_flight) continue;
    const time_point started = call.records[i].started;
    if (now - started >= max_stall_delay(call, p99_of(call, service), started)) return false;
    if (is_warming_up(state, service, now)) continue;
    if (!is_replica_present(state, service) ||
        !service.replicas.is_keeping_up(state.picked.replica, call.group(), threshold, now))
      return false;
  }
  return true;
}

bool had_enough_time(const call_state& call, std::size_t attempt, const service_state& service,
                     time_point now) {
  const attempt_state& state = call.states[attempt];
  const duration p99 = p99_of(call, service);
  if (p99 <= 0s || !is_replica_present(state, service)) return false;
  const duration queue_time = service.replicas.queue_time(state.picked.replica, call.group());
  return now - call.records[attempt].started >= 2 * std::max(p99, queue_time);
}

hedge_check first_hedge_check(const options& settings, const call_state& call, const service_state& service,
                              time_point now) {
  if (call.spec.traits.is_long_poll) return {};
  const time_point stall_time = now + stall_delay(settings, call, service, now);
  if (call.spec.traits.hedge == rpc::hedging::off || !is_hedged_on_stall(call) ||
      call.hedge == call_state::hedge::decided)
    return {stall_time};
  const duration p95 = for_cost_of(call, service, service.replicas.round_trip(call.group()).p95);
  if (p95 <= 0s || now + p95 >= stall_time) return {stall_time};
  return {now + p95, true};
}

hedge_plan plan_stall_hedge(const options& settings, call_state& call, service_state& service,
                            const node_table& nodes, random_source& random, time_point now) {
  call.wake_at = never;
  call.has_stalled = true;
  for (auto& state : call.states)
    if (state.in_flight && !std::exchange(state.has_stalled, true))
      service.hedges.record_stall({call.method_index, state.picked.replica}, now);
  if (!has_attempts_left(call, nodes) || call.advice != rpc::retry_advice::may_retry) return {};
  const auto plan = pick_within_budget(call, service, nodes, random, now);
  call.wake_at =
      now + (plan.replica ? stall_delay(settings, call, service, now) : settings.min_stall_hedge_delay);
  call.wake_at = std::min(call.wake_at, plan.wait_until);
  return plan;
}

hedge_plan plan_hedge(const options& settings, call_state& call, service_state& service,
                      const node_table& nodes, random_source& random, time_point now) {
  call.hedge = call_state::hedge::decided;
  const auto first = std::ranges::find_if(call.states, &attempt_state::in_flight);
  const time_point since = call.records[static_cast<std::size_t>(first - call.states.begin())].started;
  call.wake_at = std::max(now + timer_wheel::tick, since + stall_delay(settings, call, service, since));
  if (call.counted_attempts() >= call.spec.max_attempts || is_warming_up(*first, service, now) ||
      !service.hedges.is_open(service.replica_count, now))
    return {};
  // These hedges are routine, so sending them to another version would distort a canary's share and latency.
  const auto plan =
      pick_within_budget(call, service, nodes, random, now, service.split.group_of(first->picked.replica));
  if (plan.replica) service.hedges.spend(now);
  return plan;
}

bool may_hedge_stall(const call_state& call, const node_table& nodes) {
  return is_hedged_on_stall(call) || (!call.has_owner() && needs_stall_hedge(call, {}, nodes));
}

bool needs_stall_hedge(const call_state& call, node_id node, const node_table& nodes) {
  return retry::may_overlap(call.spec.traits.idempotency) && !has_responsive_attempt(call, node, nodes);
}

}  // namespace troupe::router
