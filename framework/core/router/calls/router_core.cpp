#include "router/calls/router_core.hpp"

#include <algorithm>
#include <utility>

#include "base/escape.hpp"
#include "router/calls/attempt.hpp"
#include "router/calls/call_sampler.hpp"
#include "router/calls/owner_routing.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

constexpr duration schema_poll_interval = 10ms;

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

bool may_retry_error(const call_state& call, const attempt_response& response) {
  return call.spec.retry_on.contains(response.code) && !response.is_final &&
         response.advice == rpc::retry_advice::may_retry &&
         retry::may_retry_errors(call.spec.traits.idempotency, call.target);
}

}  // namespace

router_core::router_core(options settings, node_id self, std::string zone, std::uint64_t seed, time_point now,
                         std::size_t index, retry::budget_factory make_budget)
    : clock_(now),
      settings_(std::move(settings)),
      random_(seed),
      services_(settings_, mix(seed), now, std::move(make_budget)),
      peers_(self, std::move(zone), services_, random_),
      slab_(settings_.max_calls, index),
      wheel_(now),
      recent_(settings_.on_call_recorded) {}

void router_core::set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies) {
  services_.set_traffic_policies(std::move(policies));
  peers_.subsets().update_on_next_tick();
}

// --- Membership and connection events ---------------------------------------------------------------

void router_core::on_node_changed(const node_view& view, time_point now, actions& out) {
  now = advance_clock(now);
  const node_id id = view.self.node;
  switch (peers_.on_node_changed(view, now, out)) {
    case peer_manager::update_result::ignored:
      return;
    case peer_manager::update_result::gone:
      // Fail over the node's calls before removing it, so that errors and call records can still include its
      // name.
      hedge_attempts_on(id, now, out);
      return peers_.forget(id);
    case peer_manager::update_result::present:
      break;
  }
  // Connect to the node if a call that requires it started before the node was known and is still waiting.
  node_state& node = *peers_.find(id);
  if (node.link == link_state::idle && has_parked_call_for(id))
    peers_.subsets().connect_on_demand(node, now, out);
  restart_parked(id, now, out);
}

void router_core::on_link_up(node_id node, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.on_link_up(node, now)) restart_parked(node, now, out);
}

void router_core::on_link_down(node_id node, std::string_view reason, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.on_link_down(node, reason, now))
    for (const auto attempt : attempts_on(node)) lose_attempt(attempt, node, reason, now, out);
}

void router_core::on_keepalive_ping(node_id node, time_point now) {
  if (node_state* const pinged = peers_.find(node))
    peers_.roll().on_keepalive_ping(*pinged, advance_clock(now));
}

void router_core::on_pong(node_id node, time_point now) {
  on_frame_received(node, now);
  if (node_state* const sender = peers_.find(node)) peers_.roll().on_pong(*sender, clock_);
}

void router_core::on_link_congested(node_id node, bool is_congested, time_point now, actions& out) {
  now = advance_clock(now);
  peers_.set_congested(node, is_congested);
  if (!is_congested) restart_parked(node, now, out);
}

void router_core::on_keepalive_timeout(node_id node, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.mark_unresponsive(node)) hedge_attempts_on(node, now, out);
}

// --- Starting attempts ------------------------------------------------------------------------------

call_id router_core::begin(const call_spec& spec, time_point now, actions& out) {
  now = advance_clock(now);
  TROUPE_INVARIANT(spec.service < services_.size());
  ++counters_.calls;
  const std::uint32_t method_index = services_[spec.service].methods.intern(spec.method);
  call_state* call = slab_.acquire();
  if (call == nullptr) {
    ++counters_.failed;
    services_[spec.service].metrics.record_rejected_call(method_index, spec.method_name);
    const call_state& rejected = slab_.acquire_overflow_slot();
    out.push_back(finish{rejected.id, {}, too_many_calls_error(slab_.live_count())});
    return rejected.id;
  }
  const call_id id = call->id;
  call->spec = spec;
  call->method_index = method_index;
  call->flow = mix(spec.origin ^ mix(mix(spec.method.interface_id) + spec.method.ordinal));
  call->started = now;
  call->sampled = spec.trace.is_sampled();
  service_state& service = service_of(*call);
  call->target = target_of(spec, service);
  if (spec.max_attempts == 0) call->spec.max_attempts = service.retry_options.max_attempts;
  ++service.calls_in_flight;
  ++service.parked_calls;  // every call counts as parked (waiting for a replica) until its first attempt
  if (spec.pinned_node) {
    if (node_state* node = peers_.find(spec.pinned_node)) peers_.subsets().connect_on_demand(*node, now, out);
  } else {
    service.last_used = now;
    if (!service.is_in_use) peers_.subsets().activate(spec.service, out);
  }
  if (!call->is_pinned() && service.may_throttle(*call) &&
      service.throttle_for(*call).should_reject(spec.traits.criticality_or_normal(), spec.shedding_priority,
                                                now)) {
    ++counters_.throttled;
    service.metrics.record_throttled_call();
    call->advice = rpc::retry_advice::do_not_retry;
    finish_call(*call, {}, throttled_error(view_of(*call, now)), now, out);
    return id;
  }
  service.budget->earn(now);
  if (spec.traits.hedge == rpc::hedging::on) service.hedges.earn(now);
  start(*call, now, out);
  return id;
}

void router_core::start(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  follow(call,
         find_route(call, balancing::pick_args::reuse_policy::last_resort, service_of(call), peers_, random_,
                    now, out),
         now, out);
}

void router_core::follow(call_state& call, const route& found, time_point now, actions& out) {
  if (found.replica) return launch(call, *found.replica, now, out);
  if (!found.awaits_answer) return park(call, found.wait_until, now, out);
  set_phase(call, phase::backoff);
  call.wake_at = found.wait_until;
  arm_timer(call);
}

void router_core::launch(call_state& call, const balancing::picked_replica& picked, time_point now,
                         actions& out) {
  service_state& service = service_of(call);
  const std::size_t index = begin_attempt(call, picked, service, now);
  ++counters_.attempts;
  service.first_attempt = std::min(service.first_attempt, now);
  if (call.attempts_in_flight == 1) {
    const hedge_check check = first_hedge_check(settings_, call, service, now);
    call.wake_at = check.time;
    if (check.is_p95_hedge) call.hedge = call_state::hedge::scheduled;
  }
  set_phase(call, phase::in_flight);
  arm_timer(call);
  // Only the first attempt allows a busy replica to return the request unexecuted (a redirect), so that a
  // call loses at most one round trip to redirects.
  auto& redirect_threshold = call.states[index].picked.redirect_threshold;
  if (index > 0) redirect_threshold = 0;
  out.push_back(send_attempt{call.id, call.attempt(index), call.records[index].node,
                             static_cast<std::uint8_t>(index + (call.redirected ? 0 : 1)),
                             call.spec.deadline - now, redirect_threshold, call.unknown_outcomes});
  if (index == 0) send_probes(call.spec.service, now, out);
}

// --- Load probes ------------------------------------------------------------------------------------

// Asks replicas for their current load. Only first attempts trigger these probes, not retries or hedges,
// which become more frequent when the replicas are already struggling.
void router_core::send_probes(service_ref service, time_point now, actions& out) {
  balancing::replica_set& replicas = services_[service].replicas;
  while (const auto due = replicas.next_probe_target(random_, now)) {
    ++counters_.probes;
    out.push_back(probe{replicas.node_of(*due), service, replicas.method_to_probe(*due)});
  }
}

void router_core::on_probe_response(node_id node, service_ref service, const rpc::load_report& load,
                                    time_point now) {
  now = advance_clock(now);
  const auto* replica = peers_.find_replica(node, service);
  if (replica == nullptr) return;
  ++counters_.probe_responses;
  balancing::replica_set& replicas = services_[service].replicas;
  replicas.on_probe_response(replica->index, replicas.generation_of(replica->index), load, now);
}

// --- Hedging ----------------------------------------------------------------------------------------

void router_core::check_stalled(call_state& call, time_point now, actions& out) {
  if (!may_hedge_stall(call, peers_.nodes())) {
    peers_.roll().on_stall(call, now, out);
    call.wake_at = never;
    return arm_timer(call);
  }
  const service_state& service = service_of(call);
  const duration stall_threshold = stall_delay(settings_, call, service, now);
  if (is_slow_work(call, service, stall_threshold, now)) {
    call.wake_at = now + stall_threshold;
    return arm_timer(call);
  }
  try_stall_hedge(call, now, out);
}

void router_core::try_stall_hedge(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  peers_.roll().on_stall(call, now, out);
  send_hedge(call, plan_stall_hedge(settings_, call, service_of(call), peers_.nodes(), random_, now),
             hedge_reason::stalled, now, out);
}

void router_core::send_hedge(call_state& call, const hedge_plan& plan, hedge_reason reason, time_point now,
                             actions& out) {
  if (plan.budget_exhausted) ++counters_.budget_exhausted;
  if (!plan.replica) return arm_timer(call);
  ++(reason == hedge_reason::stalled ? counters_.stall_hedges : counters_.hedges);
  launch(call, *plan.replica, now, out);
  call.states.back().hedge = reason;
}

void router_core::hedge_attempts_on(node_id node, time_point now, actions& out) {
  for (const auto attempt : attempts_on(node)) {
    // A call can have two attempts on a node that has restarted, and handling the first may end the call.
    if (!is_in_flight(attempt, node)) continue;
    call_state& call = *slab_.find(call_of(attempt));
    if (!needs_stall_hedge(call, node, peers_.nodes())) continue;
    if (call.has_owner()) {
      // Only the node that owns a virtual actor may execute its calls, so this call cannot be hedged. Keep
      // waiting unless that node has left the cluster.
      if (peers_.find(node)->status != node_status::gone) continue;
      out.push_back(cancel_attempt{attempt, node});
      on_response(attempt,
                  {rpc::attempt_outcome::lost, code::unavailable, "the node is no longer in the cluster"},
                  now, out);
      continue;
    }
    try_stall_hedge(call, now, out);
  }
}

// --- Parked calls -----------------------------------------------------------------------------------

void router_core::park(call_state& call, time_point until, time_point now, actions& out) {
  bool is_served = false;
  bool is_congested = false;
  bool is_connecting = false;
  const auto& availability = service_of(call).availability;
  for (const auto& [id, node] : peers_.nodes()) {
    if (call.spec.pinned_node && id != call.spec.pinned_node) continue;
    const auto* const replica = node.find(call.spec.service);
    if (replica == nullptr) continue;
    const bool can_read = availability.can_read(replica->index, call.method());
    if (can_read && !call.is_pinned() && availability.should_skip(replica->index, call.method())) continue;
    is_served = true;
    if (!can_read) {
      // No event tells the router that the replica's schema has been fetched.
      until = std::min(until, now + schema_poll_interval);
      continue;
    }
    is_congested |= node.link == link_state::up && node.congested;
    is_connecting |= node.link == link_state::dialing;
  }
  if (!is_congested && !is_connecting && !call.spec.pinned_node)
    is_connecting = peers_.subsets().connect_outside_subset(call.spec.service, call.method(), now, out);
  if (is_congested && !is_connecting && call.pending_bytes == 0) {
    if (pending_bytes_ + call.spec.bytes > settings_.max_pending_bytes)
      return finish_call(call, {}, congested_error(view_of(call, now)), now, out);
    call.pending_bytes = call.spec.bytes;
    pending_bytes_ += call.pending_bytes;
  }
  set_phase(call, phase::parked);
  call.wake_at =
      is_served ? until : std::max(call.started + settings_.wait_for_ready_timeout, now + timer_wheel::tick);
  arm_timer(call);
}

bool router_core::has_parked_call_for(node_id node) const {
  const bool any_parked = std::any_of(services_.begin(), services_.end(),
                                      [](const auto& service) { return service->parked_calls > 0; });
  for (std::uint32_t slot = 1; any_parked && slot < slab_.size(); ++slot)
    if (const call_state& call = slab_.at(slot); call.phase == phase::parked && call.spec.pinned_node == node)
      return true;
  return false;
}

void router_core::restart_parked(node_id id, time_point now, actions& out) {
  const node_state* node = peers_.find(id);
  if (node == nullptr || !node->accepts_calls()) return;
  const bool any_parked = std::ranges::any_of(node->replicas, [&](const node_state::replica& replica) {
    return services_[replica.service].parked_calls > 0;
  });
  if (!any_parked) return;
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot)
    if (call_state& call = slab_.at(slot); call.phase == phase::parked) start(call, now, out);
}

// --- Timers -----------------------------------------------------------------------------------------

void router_core::set_phase(call_state& call, phase new_phase) {
  if (call.phase == new_phase) return;
  if (call.phase == phase::parked) unpark(call);
  if (new_phase == phase::parked) ++service_of(call).parked_calls;
  call.phase = new_phase;
}

void router_core::unpark(call_state& call) {
  --service_of(call).parked_calls;
  pending_bytes_ -= std::exchange(call.pending_bytes, 0);
}

void router_core::arm_timer(call_state& call) {
  wheel_.arm(call_slab::slot_of(call.id), std::min(call.wake_at, call.spec.deadline));
}

void router_core::on_timer(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (now < call.wake_at) return arm_timer(call);
  switch (call.phase) {
    case phase::parked: {
      const bool is_served = call.spec.pinned_node ? peers_.find(call.spec.pinned_node) != nullptr
                                                   : service_of(call).replica_count > 0;
      if (!is_served) return finish_call(call, {}, no_replicas_error(view_of(call, now)), now, out);
      if (now >= call.started + settings_.wait_for_ready_timeout)
        if (auto conflict = no_reader_error(view_of(call, now)))
          return finish_call(call, {}, *std::move(conflict), now, out);
      return start(call, now, out);
    }
    case phase::backoff:
      return start(call, now, out);
    case phase::in_flight:
      if (call.hedge == call_state::hedge::scheduled)
        return send_hedge(call, plan_hedge(settings_, call, service_of(call), peers_.nodes(), random_, now),
                          hedge_reason::slow, now, out);
      return check_stalled(call, now, out);
    case phase::ended:
      return;
  }
}

void router_core::tick(time_point now, actions& out) {
  now = advance_clock(now);
  due_slots_.clear();
  wheel_.advance(now, due_slots_);
  for (const std::uint32_t slot : due_slots_)
    if (call_state& call = slab_.at(slot); call.phase != phase::ended) on_timer(call, now, out);
  peers_.tick(now, out);
}

// --- Finishing calls --------------------------------------------------------------------------------

void router_core::expire(call_state& call, time_point now, actions& out) {
  const bool reached_replica = call.counted_attempts() > 0 || call.redirected || call.unknown_outcomes > 0;
  const bool was_only_rejected = !reached_replica && call.retries.exempt_attempts > 0;
  service_state& service = service_of(call);
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    if (!call.states[i].in_flight) continue;
    call.records[i].code = code::deadline_exceeded;
    call.records[i].note = "deadline exceeded";
    const bool is_replica_failure = had_enough_time(call, i, service, now);
    if (!call.is_pinned())
      service.throttle_for(call).on_timeout(call.spec.traits.criticality_or_normal(), call.records[i].started,
                                            now);
    out.push_back(cancel_attempt{call.attempt(i), call.records[i].node});
    end_attempt(call, i, is_replica_failure ? balancing::outcome::failure : balancing::outcome::cancelled,
                nullptr, service, now);
  }
  const failure_view view = view_of(call, now);
  if (call.pending_bytes > 0) return finish_call(call, {}, congested_error(view), now, out);
  if (was_only_rejected) return finish_call(call, {}, still_unavailable_error(view), now, out);
  const bool timed_out = reached_replica || call.spec.deadline <= call.started;
  finish_call(call, {}, timed_out ? deadline_exceeded_error(view) : unreachable_error(view), now, out);
}

void router_core::cancel(call_id id, time_point now, actions& out) {
  now = advance_clock(now);
  if (call_state* call = slab_.find(id))
    finish_call(*call, {}, cancelled_error(view_of(*call, now)), now, out);
}

void router_core::add_to_recent_calls(const call_state& call, attempt_id winner, const error& failure,
                                      time_point now) {
  service_state& service = service_of(call);
  auto reason = reason_to_record(call, winner, failure.code, service, now);
  if (!reason && recent_.is_tapped(service.name, call.spec.method_name, now - call.started, now))
    reason = recent_call::reason::tapped;
  if (reason) record_call(recent_, *reason, call, winner, failure, service, peers_.nodes(), now);
}

void router_core::await_stream_end(const call_state& call, attempt_id winner, time_point now) {
  auto& stream = streams_[winner.value];
  stream.call = call;
  stream.method_name = call.spec.method_name;
  stream.subject = call.spec.subject();
  stream.resumption = call.spec.resumption;
  // Show a resumption at once, because the stream may stay open for days.
  if (!stream.resumption.empty()) add_to_recent_calls(call, winner, {}, now);
  ++service_of(call).open_streams;
}

void router_core::finish_call(call_state& call, attempt_id winner, error failure, time_point now,
                              actions& out) {
  service_state& service = service_of(call);
  for (std::size_t i = 0; i < call.states.size() && call.attempts_in_flight > 0; ++i) {
    if (!call.states[i].in_flight) continue;
    call.records[i].code = code::cancelled;
    call.records[i].note =
        winner ? "cancelled: another attempt responded first" : "cancelled: the call ended";
    out.push_back(cancel_attempt{call.attempt(i), call.records[i].node});
    end_attempt(call, i, balancing::outcome::cancelled, nullptr, service, now);
  }
  if (!winner && failure.code != code::cancelled) ++counters_.failed;
  if (call.phase == phase::parked) unpark(call);
  --service.calls_in_flight;
  wheel_.disarm(call_slab::slot_of(call.id));
  if (call.has_stream) {
    await_stream_end(call, winner, now);
    call.has_stream = false;
  } else if (call.spec.is_recorded) {
    add_to_recent_calls(call, winner, failure, now);
    service.metrics.record_call(call, winner ? call.records[call_state::index_of(winner)].code : failure.code,
                                now);
  }
  slab_.release(call);
  auto& finished = std::get<finish>(out.emplace_back(std::in_place_type<finish>));
  finished.call = call.id;
  finished.winner = winner;
  finished.failure = std::move(failure);
  if (!winner) finished.advice = call.advice;
}

std::span<const attempt_record> router_core::history(call_id id) const {
  const call_state* call = slab_.find_including_ended(id);
  return call != nullptr ? std::span<const attempt_record>(call->records) : std::span<const attempt_record>{};
}

// --- Attempt outcomes -------------------------------------------------------------------------------

bool router_core::on_response(attempt_id attempt, const attempt_response& response, time_point now,
                              actions& out) {
  now = advance_clock(now);
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return false;
  if (response.from && response.from != call->records[index].node) {
    ++counters_.misrouted_responses;
    return false;
  }
  attempt_response effective = response;
  // A replica may send a request back unexecuted for another replica to handle (a redirect), but only if the
  // request allowed that. Otherwise, treat the response as a rejection.
  if (response.outcome == rpc::attempt_outcome::redirected &&
      call->states[index].picked.redirect_threshold == 0)
    effective.outcome = rpc::attempt_outcome::rejected;
  attempt_record& record = call->records[index];
  record.outcome = effective.outcome;
  record.code = effective.code;
  record.retry_after = effective.retry_after;
  record.is_final = effective.is_final;
  const attempt_state& state = call->states[index];
  service_state& service = service_of(*call);
  if (is_replica_present(state, service) &&
      service.replicas.has_flag(state.picked.replica, balancing::health_flag::unresponsive))
    peers_.mark_responsive(record.node);
  record_overload(*call, index, effective, service, now);
  end_attempt(*call, index, classify_response(effective), effective.load, service, now);
  if (record.outcome == rpc::attempt_outcome::responded) {
    if (call->has_owner()) service.owners->set_owner(*call->spec.affinity, record.node);
    if (record.code != code::ok && may_retry_error(*call, response)) {
      record.note = summarize_message(response.message);
      record.is_discarded = true;
      return on_attempt_failed(*call, index, {}, now, out);
    }
    call->has_stream = response.opens_stream;
    finish_call(*call, attempt,
                record.code == code::ok ? error{} : error{record.code, summarize_message(response.message)},
                now, out);
    return true;
  }
  record.note = effective.message;
  if (record.outcome == rpc::attempt_outcome::redirected) call->redirected = true, ++counters_.redirects;
  if (effective.advice == rpc::retry_advice::do_not_retry) call->advice = effective.advice;
  replica_report report{.owner = response.owner};
  if (record.outcome == rpc::attempt_outcome::lost) {
    ++call->unknown_outcomes;
    // A virtual actor's owner abandons an attempt if the store fails or the actor moves.
    const auto* const node = peers_.find(record.node);
    report = {node == nullptr || node->status == node_status::gone ? node_id{} : record.node, true};
  }
  report.was_shed = response.load != nullptr && response.load->has(rpc::load_flag::shed);
  return on_attempt_failed(*call, index, report, now, out);
}

void router_core::on_stream_end(attempt_id attempt, const attempt_response& ending, time_point now) {
  now = advance_clock(now);
  auto entry = streams_.extract(attempt.value);
  if (entry.empty()) return;
  auto& [call, method_name, resumption, subject] = entry.mapped();
  call.has_stream = false;
  call.spec.request = &entry.mapped();
  call.spec.method_name = method_name;
  call.spec.resumption = resumption;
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
  add_to_recent_calls(call, attempt,
                      has_failed ? error{ending.code, summarize_message(ending.message)} : error{}, opened);
}

void router_core::on_send_failed(attempt_id attempt, std::string_view reason, time_point now, actions& out) {
  now = advance_clock(now);
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  call->records[index].outcome = rpc::attempt_outcome::never_sent;
  call->records[index].code = code::unavailable;
  call->records[index].note = reason;
  end_attempt(*call, index, balancing::outcome::lost, nullptr, service_of(*call), now);
  on_attempt_failed(*call, index, {}, now, out);
}

void router_core::on_request_too_large(attempt_id attempt, std::string_view reason, time_point now,
                                       actions& out) {
  now = advance_clock(now);
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr) return;
  call->records[index].outcome = rpc::attempt_outcome::never_sent;
  call->records[index].code = code::resource_exhausted;
  end_attempt(*call, index, balancing::outcome::cancelled, nullptr, service_of(*call), now);
  if (call->attempts_in_flight == 0)
    finish_call(*call, {}, {code::resource_exhausted, std::string(reason)}, now, out);
}

bool router_core::is_repeatable(attempt_id attempt) {
  const auto [call, index] = find_attempt(slab_, attempt);
  return call != nullptr && retry::may_overlap(call->spec.traits.idempotency);
}

void router_core::lose_attempt(attempt_id attempt, node_id node, std::string_view reason, time_point now,
                               actions& out) {
  now = advance_clock(now);
  const auto [call, index] = find_attempt(slab_, attempt);
  if (call == nullptr || call->records[index].node != node) return;
  call->records[index].outcome = rpc::attempt_outcome::lost;
  call->records[index].code = code::unavailable;
  ++call->unknown_outcomes;
  call->records[index].note = reason.empty() ? "connection lost after sending" : std::string(reason);
  end_attempt(*call, index, balancing::outcome::lost, nullptr, service_of(*call), now);
  // Even a node that has just responded may have crashed at the same moment.
  if (!call->is_pinned()) peers_.roll().ask_replicas(call->spec.service, now, now, out);
  on_attempt_failed(*call, index, {}, now, out);
}

std::vector<attempt_id> router_core::attempts_on(node_id node) const {
  std::vector<attempt_id> attempts;
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    const call_state& call = slab_.at(slot);
    if (call.phase != phase::in_flight) continue;
    for (std::size_t i = 0; i < call.states.size(); ++i)
      if (call.states[i].in_flight && call.records[i].node == node) attempts.push_back(call.attempt(i));
  }
  return attempts;
}

bool router_core::is_in_flight(attempt_id attempt, node_id node) const {
  const call_state* call = slab_.find_including_ended(call_state::call_of(attempt));
  const std::size_t index = call_state::index_of(attempt);
  return call != nullptr && index < call->states.size() && call->states[index].in_flight &&
         call->records[index].node == node;
}

// --- Retries ----------------------------------------------------------------------------------------

bool router_core::on_attempt_failed(call_state& call, std::size_t attempt, replica_report report,
                                    time_point now, actions& out) {
  attempt_record& last = call.records[attempt];
  if (call.attempts_in_flight > 0 && !is_denial(last)) {
    // Another attempt is still in flight, so no retry is needed. If the call was already hedged because it
    // seemed stuck, send a new hedge to replace the failed attempt.
    if (call.has_stalled) try_stall_hedge(call, now, out);
    return false;
  }
  service_state& service = service_of(call);
  using reuse = balancing::pick_args::reuse_policy;
  auto known = facts_of(call, last, report, now);
  const route untried = call.is_pinned() || known.is_final
                            ? route{}
                            : find_route(call, reuse::no, service, peers_, random_, now, out);
  known.has_untried_replica = untried.replica || untried.wait_until != never;
  // An overloaded queue sometimes sheds nothing for a few timeouts; see admission/overload_state.hpp.
  known.is_next_replica_shedding =
      known.was_shed && untried.replica &&
      service.replicas.has_shed_since(untried.replica->replica,
                                      now - 3 * (call.spec.deadline - call.started));

  auto next = retry::decide(known);
  if (next.cost == retry::retry_cost::token && !service.budget->spend(now)) {
    ++counters_.budget_exhausted;
    next.stop = retry::stop_reason::budget_exhausted;
  }
  call.retries = retry::apply(call.retries, last.outcome, next);
  call.states[attempt].exempt = next.is_exempt;
  if (last.outcome == rpc::attempt_outcome::responded && next.stop != retry::stop_reason::none) {
    last.is_discarded = false;
    finish_call(call, call.attempt(attempt), {last.code, std::exchange(last.note, {})}, now, out);
    return true;
  }
  carry_out(next, call, last, report, untried, now, out);
  return false;
}

void router_core::carry_out(const retry::decision& next, call_state& call, const attempt_record& last,
                            replica_report report, const route& untried, time_point now, actions& out) {
  using reuse = balancing::pick_args::reuse_policy;
  service_state& service = service_of(call);
  const bool follows_owner = call.has_owner() && next.is_exempt && last.code != code::unimplemented;
  if (follows_owner) service.owners->set_owner(*call.spec.affinity, report.owner);

  if (next.stop == retry::stop_reason::deadline) return expire(call, now, out);
  if (next.stop == retry::stop_reason::overloaded) call.advice = rpc::retry_advice::do_not_retry;
  if (next.stop != retry::stop_reason::none)
    return finish_call(call, {}, stop_error(view_of(call, now), last, next.stop), now, out);
  counters_.failovers += next.cost != retry::retry_cost::none;
  if (next.delay == retry::delay_kind::none)
    return call.is_pinned() ? start(call, now, out) : follow(call, untried, now, out);
  // If no replica is usable, the next connection ends the wait, and not a timer.
  if (!follows_owner && !untried.replica && !pick_replica(call, reuse::last_resort, service, random_, now))
    return park(call, untried.wait_until, now, out);
  set_phase(call, phase::backoff);
  call.wake_at = now + retry::delay_of(next, call.retries, service.replicas.round_trip(call.group()).median,
                                       call.spec.deadline - now, random_);
  if (follows_owner) call.wake_at = redirect_retry_time(call, last, call.wake_at, now);
  arm_timer(call);
}

retry::facts router_core::facts_of(const call_state& call, const attempt_record& last, replica_report report,
                                   time_point now) {
  service_state& service = service_of(call);
  const auto& spec = call.spec;
  return {.outcome = last.outcome,
          .code = last.code,
          .is_final = last.is_final || is_rate_limited(last),
          .is_abandoned = report.is_abandoned,
          .was_shed = last.outcome == rpc::attempt_outcome::rejected && report.was_shed,
          .owner = !report.owner               ? retry::owner_claim::none
                   : report.owner == last.node ? retry::owner_claim::same_node
                                               : retry::owner_claim::other_node,
          .idempotency = spec.traits.idempotency,
          .is_critical = spec.traits.criticality_or_normal() == rpc::criticality::critical,
          .target = call.target,
          .history = call.retries,
          .counted_attempts = call.counted_attempts(),
          .max_attempts = spec.max_attempts,
          .lost_attempts = call.lost_attempts() -
                           (call.has_owner() && report.is_abandoned && last.code == code::unavailable),
          .has_time_left = now < spec.deadline,
          .is_discouraged = call.advice == rpc::retry_advice::do_not_retry,
          .may_have_method = !service.availability.is_missing_everywhere(call.method()),
          .is_throttling = service.may_throttle(call) && service.throttle_for(call).probability(
                                                             spec.traits.criticality_or_normal(), now) > 0};
}

}  // namespace troupe::router
