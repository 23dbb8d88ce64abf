#include "router/core/hedging.hpp"

#include <algorithm>
#include <cstddef>

#include "router/core/attempt.hpp"
#include "router/core/hedge_delay.hpp"
#include "router/core/timer_wheel.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

/// Whether an attempt is under way on a node that is heard from, that one apart.
bool may_be_answered(const call_state& call, node_id apart, const node_table& nodes) {
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    const node_id on = call.records[i].node;
    if (!call.states[i].under_way || on == apart) continue;
    if (const node_state* node = nodes.find(on); node != nullptr && !node->silent) return true;
  }
  return false;
}

// A replica that has fallen silent refuses nothing: beside three of them the fourth may be well. Only one
// more: it may be the call that silences them.
bool may_reach_another(const call_state& call, const service_state& service, const node_table& nodes) {
  const auto reached = call.reached();
  const auto most = service.repeating.max_attempts;
  if (reached < most) return true;
  const bool has_one_more = most > 1 && most < retry::options::max_attempts_limit;
  return reached == most && has_one_more && !may_be_answered(call, {}, nodes);
}

/// Picks a replica that the call has not tried, and pays for the attempt from the retry budget.
parallel_attempt pick_within_budget(const call_state& call, service_state& service, random_source& random,
                                    time_point now) {
  const auto picked = pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  if (picked && !service.budget.spend(now)) return {.replica = std::nullopt, .budget_exhausted = true};
  return {.replica = picked};
}

}  // namespace

parallel_attempt plan_backup(const options& settings, call_state& call, service_state& service,
                             const node_table& nodes, random_source& random, time_point now) {
  call.wake = never;
  if (!may_reach_another(call, service, nodes) || call.advice != rpc::retry_advice::may_retry) return {};
  const auto planned = pick_within_budget(call, service, random, now);
  call.wake =
      now + (planned.replica ? stall_after(settings, call, service, now) : settings.min_stall_hedge_delay);
  if (planned.replica) call.backup = call_state::backup::made;
  return planned;
}

parallel_attempt plan_hedge(const options& settings, call_state& call, service_state& service,
                            random_source& random, time_point now) {
  call.hedge = call_state::hedge::settled;
  const auto first = std::find_if(call.states.begin(), call.states.end(),
                                  [](const attempt_state& each) { return each.under_way; });
  const time_point since = call.records[static_cast<std::size_t>(first - call.states.begin())].started;
  call.wake = std::max(now + timer_wheel::tick, since + stall_after(settings, call, service, since));
  if (call.reached() >= service.repeating.max_attempts || !service.hedges.is_open(service.offered_by, now))
    return {};
  const auto planned = pick_within_budget(call, service, random, now);
  if (planned.replica) service.hedges.spend(now);
  return planned;
}

bool needs_backup(const call_state& call, node_id node, const node_table& nodes) {
  if (call.phase != phase::under_way || !retry::may_overlap(call.spec.traits.idempotency)) return false;
  if (!call.may_have_attempt_on(node)) return false;
  bool is_on_node = false;
  for (std::size_t i = 0; i < call.states.size(); ++i)
    is_on_node |= call.states[i].under_way && call.records[i].node == node;
  return is_on_node && !may_be_answered(call, node, nodes);
}

}  // namespace troupe::router
