// What follows an attempt's outcome: the end of its call, or another attempt in its place.
#include <algorithm>

#include "router/core/attempt.hpp"
#include "router/core/call_manager.hpp"
#include "router/core/owner_routing.hpp"
#include "router/retry/backoff.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

// Replicas that were lost while they executed a call: so many, and it may be what ends them. It gets one
// further attempt, after a pause: where they were ended by something else, that is over by then.
constexpr std::uint32_t lost_suspected = 2;
constexpr duration suspect_pause = 500ms;

/// Whether the whole service is overloaded, so that a retry would only add load. One replica's rejection or
/// advice does not show that. The router must also be throttling the service, or have no other replica.
bool is_service_overloaded(const call_state& call, const attempt_record& last, service_state& service,
                           random_source& random, time_point now) {
  const auto is_throttling = [&] {
    return service.throttle_for(call.spec).probability(call.spec.traits.criticality_or_normal(), now) > 0;
  };
  const auto has_tried_all = [&] {
    return !pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  };
  if (last.code == code::resource_exhausted && is_throttling() && has_tried_all()) return true;
  return call.advice == rpc::retry_advice::do_not_retry &&
         (call.has_owner || is_throttling() || has_tried_all());
}

struct found_attempt {
  call_state* call = nullptr;  // null: nobody waits for it any more
  std::size_t index = 0;
};

found_attempt find_attempt(call_slab& among, attempt_id attempt) {
  call_state* call = among.find(call_state::call_of(attempt));
  const std::size_t index = call_state::index_of(attempt);
  if (call == nullptr || index >= call->states.size() || !call->states[index].under_way) return {};
  return {call, index};
}

}  // namespace

// --- What comes back ----------------------------------------------------------------------------------

void call_manager::answered(attempt_id attempt, const attempt_response& said, time_point now, actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  if (said.from && said.from != call->records[index].node) {
    ++counted_.misrouted_responses;
    return;
  }
  attempt_response counted = said;
  // Who was not asked to, and says it all the same, refuses.
  if (said.outcome == retry::attempt_outcome::redirected &&
      call->states[index].picked.redirect_threshold == 0)
    counted.outcome = retry::attempt_outcome::rejected;
  attempt_record& record = call->records[index];
  record.outcome = counted.outcome;
  record.code = counted.code;
  const attempt_state& state = call->states[index];
  service_state& service = service_of(*call);
  if (is_replica_there(state, service) &&
      service.replicas.is(state.picked.replica, balancing::health_flag::unresponsive))
    peers_.heard_from(record.node);
  note_overload(*call, index, counted, service, now);
  end_attempt(*call, index, outcome_of(counted), counted.load, service, now);
  if (record.outcome == retry::attempt_outcome::responded) {
    if (call->has_owner) service.owners->note(*call->spec.affinity, record.node);
    return finish_call(*call, attempt, {}, now, out);
  }
  record.note = counted.message;
  if (call->has_owner && will_be_back(record)) return follow_owner(*call, index, said.owner, now, out);
  if (call->spec.pinned_node && said.owner && said.owner != record.node)
    return finish_call(*call, {}, {code::failed_precondition, record.note}, now, out);
  if (record.outcome == retry::attempt_outcome::redirected) call->bounced = true, ++counted_.redirects;
  if (counted.advice == rpc::retry_advice::do_not_retry) call->advice = counted.advice;
  failed(*call, index, now, out);
}

void call_manager::unsent(attempt_id attempt, std::string_view why, time_point now, actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  call->records[index].outcome = retry::attempt_outcome::never_sent;
  call->records[index].code = code::unavailable;
  call->records[index].note = why;
  end_attempt(*call, index, balancing::outcome::lost, nullptr, service_of(*call), now);
  failed(*call, index, now, out);
}

void call_manager::lose_attempts_on(node_id node, std::string_view why, time_point now, actions& out) {
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    call_state& call = slab_.at(slot);
    if (call.phase != phase::under_way || !call.may_have_attempt_on(node)) continue;
    for (std::size_t i = 0; i < call.states.size(); ++i) {
      if (!call.states[i].under_way || call.records[i].node != node) continue;
      lose_attempt(call.attempt(i), node, why, now, out);
      break;  // the call has moved on; another attempt of it on the same link cannot exist
    }
  }
}

void call_manager::lose_attempt(attempt_id attempt, node_id node, std::string_view why, time_point now,
                                actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr || call->records[index].node != node) return;
  call->records[index].outcome = retry::attempt_outcome::lost;
  call->records[index].code = code::unavailable;
  call->records[index].note = why.empty() ? "connection lost after sending" : std::string(why);
  end_attempt(*call, index, balancing::outcome::lost, nullptr, service_of(*call), now);
  failed(*call, index, now, out);
}

std::vector<attempt_id> call_manager::attempts_on(node_id node) const {
  std::vector<attempt_id> attempts;
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    const call_state& call = slab_.at(slot);
    if (call.phase != phase::under_way) continue;
    for (std::size_t i = 0; i < call.states.size(); ++i)
      if (call.states[i].under_way && call.records[i].node == node) attempts.push_back(call.attempt(i));
  }
  return attempts;
}

bool call_manager::is_in_flight(attempt_id attempt, node_id node) const {
  const call_state* call = slab_.find_ended(call_state::call_of(attempt));
  const std::size_t index = call_state::index_of(attempt);
  return call != nullptr && index < call->states.size() && call->states[index].under_way &&
         call->records[index].node == node;
}

// --- In place of an attempt that failed ---------------------------------------------------------------

void call_manager::failed(call_state& call, std::size_t attempt, time_point now, actions& out) {
  if (call.outstanding > 0) {
    // The other attempt may still answer. If that one had stalled, this one was its backup: get another.
    if (call.backup == call_state::backup::none) return;
    call.backup = call_state::backup::wanted;
    return back_up(call, now, out);
  }
  const attempt_record last = call.records[attempt];
  switch (retry::decide(last.outcome, call.spec.traits.idempotency)) {
    case retry::retry_decision::at_once:
      return repeat(call, last, payment::free, now, out);
    case retry::retry_decision::free_once:
      if (last.code == code::unimplemented) return seek_method(call, attempt, now, out);
      if (will_be_back(last)) call.exempt_from_attempt_limit(attempt);
      return repeat(call, last, payment::first_free, now, out);
    case retry::retry_decision::from_budget:
      // All calls of a dead owner are lost at once, and for the next one they are no repeats.
      return repeat(call, last, call.has_owner ? payment::first_free : payment::budget, now, out);
    case retry::retry_decision::not_repeatable:
      return finish_call(call, {}, not_repeated(view_of(call, now), last), now, out);
    case retry::retry_decision::final_answer:
      return;
  }
}

// A redirect is not a failure, so it uses neither an attempt nor the retry budget.
void call_manager::follow_owner(call_state& call, std::size_t attempt, node_id owner, time_point now,
                                actions& out) {
  constexpr std::uint8_t immediate_redirects = 3;
  service_of(call).owners->note(*call.spec.affinity, owner);
  call.exempt_from_attempt_limit(attempt);
  const attempt_record last = call.records[attempt];
  if (call.excused <= immediate_redirects && owner != last.node) return start(call, now, out);
  wait_to_repeat(call, last, payment::free, now);
  call.wake = redirect_retry_time(call, last, call.wake, now);
  arm(call);
}

// A replica that lacks a method lacks it in a moment, too: only links to others are waited for. Neither
// attempts nor budget are spent, as an upgrade is no failure; what bounds it is how many a call remembers to
// have asked.
void call_manager::seek_method(call_state& call, std::size_t attempt, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  call.exempt_from_attempt_limit(attempt);
  const bool may_find = !call.is_pinned() && call.excused < call_state::uncounted_recorded_max &&
                        !service_of(call).availability.all_lack(call.method_key());
  if (may_find && try_fresh(call, now, out) == launched::yes) return;
  if (may_find && peers_.is_dialing()) {
    set_phase(call, phase::parked);
    call.wake = now + settings_.connect_wait_timeout;
    return arm(call);
  }
  finish_call(call, {}, method_missing(view_of(call, now), call.records[attempt]), now, out);
}

void call_manager::repeat(call_state& call, const attempt_record& last, payment by, time_point now,
                          actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (is_service_overloaded(call, last, service_of(call), random_, now)) {
    call.advice = rpc::retry_advice::do_not_retry;
    return finish_call(call, {}, told_not_to_retry(view_of(call, now), last), now, out);
  }
  if (call.advice == rpc::retry_advice::do_not_retry && by == payment::first_free) by = payment::budget;
  if (by != payment::free) {
    if (!pay_for_repeat(call, last, by, now, out)) return;
  } else if (last.outcome == retry::attempt_outcome::never_sent && call.unsent < 100) {
    ++call.unsent;
  }
  const bool immediate = !call.has_owner && (by == payment::free || call.failovers == 1);
  if (immediate && try_fresh(call, now, out) == launched::yes) return;
  if (!pick_replica(call, balancing::pick_args::reuse_policy::last_resort, service_of(call), random_, now))
    return park(call, now, out);
  wait_to_repeat(call, last, by, now);
}

bool call_manager::pay_for_repeat(call_state& call, const attempt_record& last, payment by, time_point now,
                                  actions& out) {
  service_state& service = service_of(call);
  const bool suspected = call.lost() >= lost_suspected;
  if (call.reached() >= service.repeating.max_attempts || call.lost() > lost_suspected) {
    const auto why = suspected ? ends_replicas : attempts_used;
    finish_call(call, {}, why(view_of(call, now), last), now, out);
    return false;
  }
  if (by == payment::first_free && call.free == call_state::free_failover::unused) {
    call.free = call_state::free_failover::used;
  } else if (!service.budget.spend(now)) {
    ++counted_.budget_exhausted;
    finish_call(call, {}, budget_empty(view_of(call, now), last), now, out);
    return false;
  }
  if (call.failovers < 255) ++call.failovers;
  ++counted_.failovers;
  call.unsent = 0;
  return true;
}

// Only replicas that have been tried are left, or it is not the first failover: not in step, not at once.
void call_manager::wait_to_repeat(call_state& call, const attempt_record& last, payment by, time_point now) {
  set_phase(call, phase::waiting);
  const duration remaining = call.spec.deadline - now;
  const service_state& service = service_of(call);
  if (call.lost() >= lost_suspected) {
    call.wake = now + std::min(suspect_pause, remaining / 2);
  } else if (will_be_back(last)) {
    call.wake = now + retry::wait_for_return(service.repeating, call.excused, remaining, random_);
  } else {
    const std::uint32_t failover = std::max(2u, by == payment::free ? call.unsent + 1u : call.failovers);
    const duration median = service.replicas.median_round_trip(call.group());
    call.wake = now + retry::backoff(service.repeating, failover, median, remaining, random_);
  }
  arm(call);
}

}  // namespace troupe::router
