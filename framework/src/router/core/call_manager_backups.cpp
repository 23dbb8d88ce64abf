// Second attempts beside the first: backups, for attempts that have stalled or whose node fell silent, and
// hedges, for calls that are slower than usual.
#include <algorithm>

#include "router/retry/retry_policy.hpp"
#include "router/core/attempt.hpp"
#include "router/core/hedge_delay.hpp"
#include "router/core/call_manager.hpp"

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
  const auto most = service.repeating.attempts_max;
  if (reached < most) return true;
  const bool has_one_more = most > 1 && most < retry::options::attempts_bound;
  return reached == most && has_one_more && !may_be_answered(call, {}, nodes);
}

}  // namespace

void call_manager::look_at_stalled(call_state& call, time_point now, actions& out) {
  const service_state& service = service_of(call);
  const duration lately = stall_after(settings_, call, service, now);
  if (is_long_work(call, service, lately, now)) {
    call.wake = now + lately;
    return arm(call);
  }
  call.backup = call_state::backup::wanted;
  back_up(call, now, out);
}

// Where the backup stalls, too, it gets one: two may be slow beside others that are not.
void call_manager::back_up(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  call.wake = never;
  service_state& service = service_of(call);
  if (may_reach_another(call, service, links_.nodes()) && call.advice == rpc::advice::may_retry) {
    call.wake = now + settings_.stall_min;  // to look again, when nobody is free or nothing is left to spend
    if (const auto picked = pick_replica(call, balancing::request::again::no, service, random_, now)) {
      if (service.budget.spend(now)) {
        call.wake = now + stall_after(settings_, call, service, now);
        call.backup = call_state::backup::made;
        ++counted_.backups;
        return launch(call, *picked, now, out);
      }
      ++counted_.budget_refusals;
    }
  }
  arm(call);
}

// One per call. What follows when both are slow is the stall's business.
void call_manager::hedge(call_state& call, time_point now, actions& out) {
  call.hedge = call_state::hedge::settled;
  service_state& service = service_of(call);
  const auto first = std::find_if(call.states.begin(), call.states.end(),
                                  [](const attempt_state& each) { return each.under_way; });
  const time_point since = call.records[static_cast<std::size_t>(first - call.states.begin())].started;
  call.wake = std::max(now + timer_wheel::tick, since + stall_after(settings_, call, service, since));
  if (call.reached() < service.repeating.attempts_max && service.hedges.is_open(service.offered_by, now)) {
    if (const auto picked = pick_replica(call, balancing::request::again::no, service, random_, now)) {
      if (service.budget.spend(now)) {
        service.hedges.spend(now);
        ++counted_.hedges;
        return launch(call, *picked, now, out);
      }
      ++counted_.budget_refusals;
    }
  }
  arm(call);
}

void call_manager::back_up_attempts_on(node_id node, time_point now, actions& out) {
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    call_state& call = slab_.at(slot);
    if (call.phase != phase::under_way || !retry::may_overlap(call.spec.traits.safety)) continue;
    if (!call.may_have_attempt_on(node)) continue;
    bool is_here = false;
    for (std::size_t i = 0; i < call.states.size(); ++i)
      is_here |= call.states[i].under_way && call.records[i].node == node;
    if (!is_here || may_be_answered(call, node, links_.nodes())) continue;
    if (call.has_owner) {
      // Nobody else would execute it while its owner is only silent.
      if (links_.find(node)->status != node_status::gone) continue;
      const auto last = call.attempt(call.states.size() - 1);
      out.push_back(withdraw{last, node});
      answered(last, {retry::attempt_outcome::lost, code::unavailable, "its node is gone"}, now, out);
      continue;
    }
    call.backup = call_state::backup::wanted;
    back_up(call, now, out);
  }
}

}  // namespace troupe::router
