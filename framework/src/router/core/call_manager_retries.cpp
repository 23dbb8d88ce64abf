// The part of `call_manager` that handles the outcome of an attempt, by either finishing the call or retrying
// it.
#include <algorithm>

#include "base/escape.hpp"
#include "router/core/attempt.hpp"
#include "router/core/call_manager.hpp"
#include "router/core/owner_routing.hpp"
#include "router/retry/backoff.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

// If this many replicas were lost while executing a call, the call itself may be crashing them (a poison
// call). It then gets only one more attempt, after a pause in case the cause was an unrelated outage.
constexpr std::uint32_t poison_call_losses = 2;
constexpr duration poison_call_pause = 500ms;

/// Returns true if the whole service seems overloaded, so that a retry would only add load. One replica's
/// rejection or do-not-retry advice is not enough: the router must also be throttling calls to the service,
/// or have no other replica to try.
bool is_service_overloaded(const call_state& call, const attempt_record& last, service_state& service,
                           random_source& random, time_point now) {
  const auto is_throttling = [&] {
    return service.may_throttle(call.spec) &&
           service.throttle_for(call.spec).probability(call.spec.traits.criticality_or_normal(), now) > 0;
  };
  const auto has_tried_all = [&] {
    return !pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  };
  if (last.code == code::resource_exhausted && is_throttling() && has_tried_all()) return true;
  return call.advice == rpc::retry_advice::do_not_retry &&
         (call.has_owner || is_throttling() || has_tried_all());
}

struct found_attempt {
  call_state* call = nullptr;  // null if the attempt is no longer in flight
  std::size_t index = 0;
};

found_attempt find_attempt(call_slab& slab, attempt_id attempt) {
  call_state* call = slab.find(call_state::call_of(attempt));
  const std::size_t index = call_state::index_of(attempt);
  if (call == nullptr || index >= call->states.size() || !call->states[index].in_flight) return {};
  return {call, index};
}

}  // namespace

// --- Attempt outcomes -------------------------------------------------------------------------------

void call_manager::on_response(attempt_id attempt, const attempt_response& response, time_point now,
                               actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  if (response.from && response.from != call->records[index].node) {
    ++counters_.misrouted_responses;
    return;
  }
  attempt_response effective = response;
  // A replica may send a request back unexecuted for another replica to handle (a redirect), but only if the
  // request allowed that. Otherwise, treat the response as a rejection.
  if (response.outcome == retry::attempt_outcome::redirected &&
      call->states[index].picked.redirect_threshold == 0)
    effective.outcome = retry::attempt_outcome::rejected;
  attempt_record& record = call->records[index];
  record.outcome = effective.outcome;
  record.code = effective.code;
  record.retry_after = effective.retry_after;
  const attempt_state& state = call->states[index];
  service_state& service = service_of(*call);
  if (is_replica_present(state, service) &&
      service.replicas.has_flag(state.picked.replica, balancing::health_flag::unresponsive))
    peers_.mark_responsive(record.node);
  record_overload(*call, index, effective, service, now);
  end_attempt(*call, index, classify_response(effective), effective.load, service, now);
  if (record.outcome == retry::attempt_outcome::responded) {
    if (call->has_owner) service.owners->set_owner(*call->spec.affinity, record.node);
    call->has_stream = response.opens_stream;
    if (record.code == code::ok) return finish_call(*call, attempt, {}, now, out);
    return finish_call(*call, attempt, {record.code, summarize_message(response.message)}, now, out);
  }
  record.note = effective.message;
  if (call->has_owner && is_temporarily_unavailable(record))
    return follow_owner(*call, index, response.owner, now, out);
  if (record.outcome == retry::attempt_outcome::lost) {
    ++call->unknown_outcomes;
    // A virtual actor's owner abandons an attempt if the store fails or the actor moves. The call is not the
    // cause, so it is retried until its deadline.
    if (call->has_owner && retry::may_overlap(call->spec.traits.idempotency)) {
      const auto* const owner = peers_.find(record.node);
      const bool is_gone = owner == nullptr || owner->status == node_status::gone;
      return follow_owner(*call, index, is_gone ? node_id{} : record.node, now, out);
    }
  }
  if (call->spec.pinned_node && response.owner && response.owner != record.node)
    return finish_call(*call, {}, {code::failed_precondition, record.note}, now, out);
  if (record.outcome == retry::attempt_outcome::redirected) call->redirected = true, ++counters_.redirects;
  if (effective.advice == rpc::retry_advice::do_not_retry) call->advice = effective.advice;
  on_attempt_failed(*call, index, now, out);
}

void call_manager::on_stream_end(attempt_id attempt, const attempt_response& ending, time_point now) {
  auto entry = streams_.extract(attempt.value);
  if (entry.empty()) return;
  auto& [call, method_name, is_resumed] = entry.mapped();
  call.spec.method_name = method_name;
  call.spec.resumption = {};
  const std::size_t index = call_state::index_of(attempt);
  call.records[index].code = ending.code;
  end_stream(call, index, ending, service_of(call), now);
  // The call's latency is the time until its stream opened, because a stream lasts as long as its users want.
  const time_point opened = call.records[index].ended;
  service_state& service = service_of(call);
  service.metrics.record_call(call, ending.code, opened);
  --service.open_streams;
  // For traces and recent calls, a stream that was closed or moved is no error.
  const bool has_failed = ending.code != code::ok && ending.code != code::cancelled;
  if (!has_failed) call.records[index].code = code::ok;
  if (has_failed || !is_resumed)
    add_to_recent_calls(call, attempt,
                        has_failed ? error{ending.code, summarize_message(ending.message)} : error{}, opened);
}

void call_manager::on_send_failed(attempt_id attempt, std::string_view reason, time_point now, actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  call->records[index].outcome = retry::attempt_outcome::never_sent;
  call->records[index].code = code::unavailable;
  call->records[index].note = reason;
  end_attempt(*call, index, balancing::outcome::lost, nullptr, service_of(*call), now);
  on_attempt_failed(*call, index, now, out);
}

void call_manager::on_request_too_large(attempt_id attempt, std::string_view reason, time_point now,
                                        actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  call->records[index].outcome = retry::attempt_outcome::never_sent;
  call->records[index].code = code::resource_exhausted;
  end_attempt(*call, index, balancing::outcome::cancelled, nullptr, service_of(*call), now);
  if (call->attempts_in_flight == 0)
    finish_call(*call, {}, {code::resource_exhausted, std::string(reason)}, now, out);
}

void call_manager::lose_attempts_on(node_id node, std::string_view reason, time_point now, actions& out) {
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    call_state& call = slab_.at(slot);
    if (call.phase != phase::in_flight || !call.may_have_attempt_on(node)) continue;
    for (std::size_t i = 0; i < call.states.size(); ++i) {
      if (!call.states[i].in_flight || call.records[i].node != node) continue;
      lose_attempt(call.attempt(i), node, reason, now, out);
      break;  // a call has at most one attempt in flight on a node
    }
  }
}

bool call_manager::is_repeatable(attempt_id attempt) {
  const auto [call, index] = find_attempt(slab_, attempt);
  return call != nullptr && retry::may_overlap(call->spec.traits.idempotency);
}

void call_manager::lose_attempt(attempt_id attempt, node_id node, std::string_view reason, time_point now,
                                actions& out) {
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr || call->records[index].node != node) return;
  call->records[index].outcome = retry::attempt_outcome::lost;
  call->records[index].code = code::unavailable;
  ++call->unknown_outcomes;
  call->records[index].note = reason.empty() ? "connection lost after sending" : std::string(reason);
  end_attempt(*call, index, balancing::outcome::lost, nullptr, service_of(*call), now);
  on_attempt_failed(*call, index, now, out);
}

std::vector<attempt_id> call_manager::attempts_on(node_id node) const {
  std::vector<attempt_id> attempts;
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    const call_state& call = slab_.at(slot);
    if (call.phase != phase::in_flight) continue;
    for (std::size_t i = 0; i < call.states.size(); ++i)
      if (call.states[i].in_flight && call.records[i].node == node) attempts.push_back(call.attempt(i));
  }
  return attempts;
}

bool call_manager::is_in_flight(attempt_id attempt, node_id node) const {
  const call_state* call = slab_.find_including_ended(call_state::call_of(attempt));
  const std::size_t index = call_state::index_of(attempt);
  return call != nullptr && index < call->states.size() && call->states[index].in_flight &&
         call->records[index].node == node;
}

// --- Retries ----------------------------------------------------------------------------------------

void call_manager::on_attempt_failed(call_state& call, std::size_t attempt, time_point now, actions& out) {
  if (call.attempts_in_flight > 0) {
    // Another attempt is still in flight, so no retry is needed. If the call was already hedged because it
    // seemed stuck, send a new hedge to replace the failed attempt.
    if (call.stall_hedge == call_state::stall_hedge::none) return;
    call.stall_hedge = call_state::stall_hedge::needed;
    return try_stall_hedge(call, now, out);
  }
  const attempt_record last = call.records[attempt];
  // A retry on another replica would multiply the caller's limit, and the cost of each rejected call.
  if (is_rate_limited(last))
    return finish_call(call, {}, rate_limited_error(view_of(call, now), last), now, out);
  switch (retry::decide(last.outcome, call.spec.traits.idempotency)) {
    case retry::retry_decision::always_free:
      return retry_call(call, last, retry_cost::free, now, out);
    case retry::retry_decision::free_once:
      if (last.code == code::unimplemented) return retry_unimplemented(call, attempt, now, out);
      if (is_temporarily_unavailable(last)) call.exempt_from_attempt_limit(attempt);
      return retry_call(call, last, retry_cost::first_free, now, out);
    case retry::retry_decision::from_budget:
      // When a node that owns virtual actors dies, all calls to those actors are lost at once. Retrying them
      // is not extra load for the next owner, so these retries are not charged to the retry budget.
      if (call.has_owner) call.free_retry = call_state::free_retry_state::unused;
      return retry_call(call, last, call.has_owner ? retry_cost::first_free : retry_cost::budget, now, out);
    case retry::retry_decision::not_retryable:
      return finish_call(call, {}, non_idempotent_error(view_of(call, now), last), now, out);
    case retry::retry_decision::final_response:
      return;
  }
}

// Resends a call that reached a replica that does not own its virtual actor, or cannot serve it at the
// moment. The new attempt counts against neither `max_attempts` nor the retry budget.
void call_manager::follow_owner(call_state& call, std::size_t attempt, node_id owner, time_point now,
                                actions& out) {
  constexpr std::uint8_t max_immediate_redirects = 3;
  service_of(call).owners->set_owner(*call.spec.affinity, owner);
  call.exempt_from_attempt_limit(attempt);
  const attempt_record last = call.records[attempt];
  if (call.exempt_attempts <= max_immediate_redirects && owner != last.node) return start(call, now, out);
  schedule_retry(call, last, retry_cost::free, now);
  call.wake_at = redirect_retry_time(call, last, call.wake_at, now);
  arm_timer(call);
}

// Retries on another replica without a backoff, because a replica that lacks a method will still lack it
// later. Missing methods are normal during a rolling upgrade, so these retries count against neither
// `max_attempts` nor the retry budget. `max_uncounted_attempts` bounds them instead.
void call_manager::retry_unimplemented(call_state& call, std::size_t attempt, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  call.exempt_from_attempt_limit(attempt);
  const bool may_exist_elsewhere = !call.is_pinned() &&
                                   call.exempt_attempts < call_state::max_uncounted_attempts &&
                                   !service_of(call).availability.is_missing_everywhere(call.method_key());
  if (may_exist_elsewhere && try_untried_replica(call, now, out) == launched::yes) return;
  if (may_exist_elsewhere && peers_.is_dialing()) {
    set_phase(call, phase::parked);
    call.wake_at = now + options::connect_wait_timeout;
    return arm_timer(call);
  }
  finish_call(call, {}, unimplemented_error(view_of(call, now), call.records[attempt]), now, out);
}

void call_manager::retry_call(call_state& call, const attempt_record& last, retry_cost cost, time_point now,
                              actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (is_service_overloaded(call, last, service_of(call), random_, now)) {
    call.advice = rpc::retry_advice::do_not_retry;
    return finish_call(call, {}, service_overloaded_error(view_of(call, now), last), now, out);
  }
  if (call.advice == rpc::retry_advice::do_not_retry && cost == retry_cost::first_free)
    cost = retry_cost::budget;
  if (cost != retry_cost::free) {
    if (!charge_retry(call, last, cost, now, out)) return;
  } else if (last.outcome == retry::attempt_outcome::never_sent && call.consecutive_unsent < 100) {
    ++call.consecutive_unsent;
  }
  const bool immediate = !call.has_owner && (cost == retry_cost::free || call.failovers == 1);
  if (immediate && try_untried_replica(call, now, out) == launched::yes) return;
  if (!pick_replica(call, balancing::pick_args::reuse_policy::last_resort, service_of(call), random_, now))
    return park(call, now, out);
  schedule_retry(call, last, cost, now);
}

bool call_manager::charge_retry(call_state& call, const attempt_record& last, retry_cost cost, time_point now,
                                actions& out) {
  service_state& service = service_of(call);
  const bool may_be_poison = call.lost_attempts() >= poison_call_losses;
  if (call.counted_attempts() >= service.retry_options.max_attempts ||
      call.lost_attempts() > poison_call_losses) {
    const auto make_error = may_be_poison ? poison_call_error : attempts_exhausted_error;
    finish_call(call, {}, make_error(view_of(call, now), last), now, out);
    return false;
  }
  if (cost == retry_cost::first_free && call.free_retry == call_state::free_retry_state::unused) {
    call.free_retry = call_state::free_retry_state::used;
  } else if (!service.budget->spend(now)) {
    ++counters_.budget_exhausted;
    finish_call(call, {}, budget_exhausted_error(view_of(call, now), last), now, out);
    return false;
  }
  if (call.failovers < 255) ++call.failovers;
  ++counters_.failovers;
  call.consecutive_unsent = 0;
  return true;
}

// Schedules a retry after a backoff. Only a call's first retry skips the backoff, and only if an untried
// replica is left. The delay has jitter, so that calls that failed together do not retry together.
void call_manager::schedule_retry(call_state& call, const attempt_record& last, retry_cost cost,
                                  time_point now) {
  set_phase(call, phase::backoff);
  const duration remaining = call.spec.deadline - now;
  const service_state& service = service_of(call);
  if (call.lost_attempts() >= poison_call_losses) {
    call.wake_at = now + std::min(poison_call_pause, remaining / 2);
  } else if (is_temporarily_unavailable(last)) {
    call.wake_at =
        now + retry::unavailable_backoff(service.retry_options, call.exempt_attempts, remaining, random_);
  } else {
    const std::uint32_t failover =
        std::max(2u, cost == retry_cost::free ? call.consecutive_unsent + 1u : call.failovers);
    const duration median = service.replicas.median_round_trip(call.group());
    call.wake_at = now + retry::backoff(service.retry_options, failover, median, remaining, random_);
  }
  arm_timer(call);
}

}  // namespace troupe::router
