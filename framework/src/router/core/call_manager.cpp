#include "router/core/call_manager.hpp"

#include <algorithm>
#include <utility>

#include "router/core/attempt.hpp"
#include "router/core/call_sampler.hpp"
#include "router/core/hedge_delay.hpp"
#include "router/core/hedging.hpp"
#include "router/core/owner_routing.hpp"

namespace troupe::router {

namespace {

// Returns the time until which the call should wait for more replicas to connect, or `now` if it need not
// wait. A new router's connections come up one by one, so without waiting, the first replica to connect would
// receive all calls. The first call to a service never waits, and later calls wait for at most a tenth of
// their timeout.
time_point connect_wait_deadline(const call_state& call, const service_state& service,
                                 const peer_manager& peers, duration max_wait, time_point now) {
  if (service.first_attempt == never) return now;
  if (call.spec.affinity || call.spec.pinned_node || !call.records.empty()) return now;
  const time_point until =
      std::min(service.first_attempt + max_wait, call.started + (call.spec.deadline - call.started) / 10);
  if (until <= now) return now;
  for (const auto& [id, node] : peers.nodes())
    if (node.is_on_first_dial() && node.serves(call.spec.service)) return until;
  return now;
}

// Like `connect_wait_deadline`, but waits for a replica of the version that the call is assigned to.
// Otherwise the first calls of every new client would go to whichever version connects first.
time_point version_wait_deadline(const call_state& call, const service_state& service,
                                 const peer_manager& peers, duration max_wait, time_point now) {
  if (!service.split.is_active() || call.spec.pinned_node || !call.records.empty()) return now;
  const time_point until = call.started + std::min(max_wait, (call.spec.deadline - call.started) / 2);
  if (until <= now) return now;
  const auto fits = service.split.fits_for(version_group_of(call, service.split));
  auto best_connected = balancing::version_fit::standby, best_dialing = best_connected;
  for (const auto& [id, node] : peers.nodes()) {
    if (!node.serves(call.spec.service)) continue;
    const auto fit = fits[node.find(call.spec.service)->index];
    if (node.accepts_calls()) best_connected = std::min(best_connected, fit);
    if (node.is_on_first_dial()) best_dialing = std::min(best_dialing, fit);
  }
  return best_dialing < best_connected ? until : now;
}

}  // namespace

call_manager::call_manager(const options& settings, service_table& services, peer_manager& peers,
                           random_source& random, time_point now, std::size_t router_index)
    : settings_(settings),
      services_(services),
      peers_(peers),
      random_(random),
      slab_(settings.max_calls, router_index),
      wheel_(now) {}

// --- Starting attempts ------------------------------------------------------------------------------

call_id call_manager::begin(const call_spec& spec, time_point now, actions& out) {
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
  call->started = now;
  call->sampled = spec.trace.is_sampled();
  service_state& service = service_of(*call);
  call->has_owner = service.owners && spec.affinity && !spec.pinned_node;
  ++service.calls_in_flight;
  ++service.parked_calls;  // every call counts as parked (waiting for a replica) until its first attempt
  if (spec.pinned_node) {
    if (node_state* node = peers_.find(spec.pinned_node)) {
      node->is_polled |= spec.is_poll;
      peers_.subsets().connect_on_demand(*node, now, out);
    }
  } else if (service.usage == service_state::use::never_called) {
    peers_.subsets().activate(spec.service, out);
  }
  if (!call->is_pinned() && service.may_throttle(spec) &&
      service.throttle_for(spec).should_reject(spec.traits.criticality_or_normal(), spec.shedding_priority,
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

void call_manager::start(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (call.has_owner) return send_to_owner(call, now, out);
  if (waits_for_affinity_peer(call, now, out)) {
    set_phase(call, phase::parked);
    call.wake_at = call.started + options::connect_wait_timeout;
    return arm_timer(call);
  }
  const time_point until =
      !peers_.is_dialing()
          ? now
          : std::max(
                connect_wait_deadline(call, service_of(call), peers_, options::connect_wait_timeout, now),
                version_wait_deadline(call, service_of(call), peers_, options::connect_wait_timeout, now));
  if (until > now) {
    set_phase(call, phase::parked);
    call.wake_at = until;
    return arm_timer(call);
  }
  const auto picked =
      pick_replica(call, balancing::pick_args::reuse_policy::last_resort, service_of(call), random_, now);
  if (picked) {
    launch(call, *picked, now, out);
  } else {
    park(call, now, out);
  }
}

void call_manager::send_to_owner(call_state& call, time_point now, actions& out) {
  const duration max_wait = options::connect_wait_timeout;
  const auto route = route_to_owner(call, service_of(call), peers_, max_wait, random_, now, out);
  if (route.replica) return launch(call, *route.replica, now, out);
  park(call, now, out);
  if (route.waits_for_connection && call.phase == phase::parked) {
    call.wake_at = now + max_wait;
    arm_timer(call);
  }
}

// Returns true if the call should wait for the first connection to the replica that its affinity key maps to.
// That replica may have no connection yet, either because this router has just started or because it connects
// to only a subset of the replicas.
bool call_manager::waits_for_affinity_peer(const call_state& call, time_point now, actions& out) {
  if (!call.spec.affinity || call.spec.pinned_node || !call.records.empty()) return false;
  if (now >= call.started + options::connect_wait_timeout) return false;
  service_state& service = service_of(call);
  if (!peers_.is_dialing() && !service.uses_subset) return false;
  const auto preferred = service.replicas.owner_of(*call.spec.affinity);
  if (!preferred) return false;
  node_state& owner = *peers_.find(service.replicas.node_of(*preferred));
  if (service.uses_subset) peers_.subsets().connect_on_demand(owner, now, out);
  return owner.is_on_first_dial();
}

call_manager::launched call_manager::try_untried_replica(call_state& call, time_point now, actions& out) {
  const auto picked =
      pick_replica(call, balancing::pick_args::reuse_policy::no, service_of(call), random_, now);
  if (!picked) return launched::no;
  launch(call, *picked, now, out);
  return launched::yes;
}

void call_manager::launch(call_state& call, const balancing::picked_replica& picked, time_point now,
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
void call_manager::send_probes(service_ref service, time_point now, actions& out) {
  balancing::replica_set& replicas = services_[service].replicas;
  while (const auto due = replicas.next_probe_target(random_, now)) {
    ++counters_.probes;
    out.push_back(probe{replicas.node_of(*due), service});
  }
}

void call_manager::on_probe_response(node_id node, service_ref service, const rpc::load_report& load,
                                     time_point now) {
  const auto* replica = peers_.find_replica(node, service);
  if (replica == nullptr) return;
  ++counters_.probe_responses;
  balancing::replica_set& replicas = services_[service].replicas;
  replicas.on_probe_response(replica->index, replicas.generation_of(replica->index), load, now);
}

// --- Hedging ----------------------------------------------------------------------------------------

void call_manager::check_stalled(call_state& call, time_point now, actions& out) {
  const service_state& service = service_of(call);
  const duration stall_threshold = stall_delay(settings_, call, service, now);
  if (is_slow_work(call, service, stall_threshold, now)) {
    call.wake_at = now + stall_threshold;
    return arm_timer(call);
  }
  call.stall_hedge = call_state::stall_hedge::needed;
  try_stall_hedge(call, now, out);
}

void call_manager::try_stall_hedge(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  const auto planned = plan_stall_hedge(settings_, call, service_of(call), peers_.nodes(), random_, now);
  if (planned.budget_exhausted) ++counters_.budget_exhausted;
  if (!planned.replica) return arm_timer(call);
  ++counters_.stall_hedges;
  launch(call, *planned.replica, now, out);
  call.states.back().hedge = hedge_reason::stalled;
}

void call_manager::try_hedge(call_state& call, time_point now, actions& out) {
  const auto planned = plan_hedge(settings_, call, service_of(call), random_, now);
  if (planned.budget_exhausted) ++counters_.budget_exhausted;
  if (!planned.replica) return arm_timer(call);
  ++counters_.hedges;
  launch(call, *planned.replica, now, out);
  call.states.back().hedge = hedge_reason::slow;
}

void call_manager::hedge_attempts_on(node_id node, time_point now, actions& out) {
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    call_state& call = slab_.at(slot);
    if (!needs_stall_hedge(call, node, peers_.nodes())) continue;
    if (call.has_owner) {
      // Only the node that owns a virtual actor may execute its calls, so this call cannot be hedged. Keep
      // waiting unless that node has left the cluster.
      if (peers_.find(node)->status != node_status::gone) continue;
      const auto last = call.attempt(call.states.size() - 1);
      out.push_back(cancel_attempt{last, node});
      on_response(last,
                  {retry::attempt_outcome::lost, code::unavailable, "the node is no longer in the cluster"},
                  now, out);
      continue;
    }
    call.stall_hedge = call_state::stall_hedge::needed;
    try_stall_hedge(call, now, out);
  }
}

// --- Parked calls -----------------------------------------------------------------------------------

void call_manager::park(call_state& call, time_point now, actions& out) {
  bool is_served = false;
  bool is_congested = false;
  bool is_connecting = false;
  for (const auto& [id, node] : peers_.nodes()) {
    if (call.spec.pinned_node && id != call.spec.pinned_node) continue;
    const auto* const replica = node.find(call.spec.service);
    if (replica == nullptr) continue;
    if (!call.is_pinned() && service_of(call).availability.should_skip(replica->index, call.method_key()))
      continue;
    is_served = true;
    is_congested |= node.link == link_state::up && node.congested;
    is_connecting |= node.link == link_state::dialing;
  }
  if (!is_congested && !is_connecting && !call.spec.pinned_node)
    is_connecting = peers_.subsets().connect_outside_subset(call.spec.service, call.method_key(), now, out);
  if (is_congested && !is_connecting && call.pending_bytes == 0) {
    if (pending_bytes_ + call.spec.bytes > settings_.max_pending_bytes)
      return finish_call(call, {}, congested_error(view_of(call, now)), now, out);
    call.pending_bytes = call.spec.bytes;
    pending_bytes_ += call.pending_bytes;
  }
  set_phase(call, phase::parked);
  call.wake_at =
      is_served ? never : std::max(call.started + settings_.wait_for_ready_timeout, now + timer_wheel::tick);
  arm_timer(call);
}

bool call_manager::has_parked_call_for(node_id node) const {
  const bool any_parked = std::any_of(services_.begin(), services_.end(),
                                      [](const auto& service) { return service->parked_calls > 0; });
  for (std::uint32_t slot = 1; any_parked && slot < slab_.size(); ++slot)
    if (const call_state& call = slab_.at(slot); call.phase == phase::parked && call.spec.pinned_node == node)
      return true;
  return false;
}

void call_manager::restart_parked(node_id id, time_point now, actions& out) {
  const node_state* node = peers_.find(id);
  if (node == nullptr || !node->accepts_calls()) return;
  const bool any_parked = std::any_of(
      node->replicas.begin(), node->replicas.end(),
      [&](const node_state::replica& replica) { return services_[replica.service].parked_calls > 0; });
  if (!any_parked) return;
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot)
    if (call_state& call = slab_.at(slot); call.phase == phase::parked) start(call, now, out);
}

// --- Timers -----------------------------------------------------------------------------------------

void call_manager::set_phase(call_state& call, phase new_phase) {
  if (call.phase == new_phase) return;
  if (call.phase == phase::parked) unpark(call);
  if (new_phase == phase::parked) ++service_of(call).parked_calls;
  call.phase = new_phase;
}

void call_manager::unpark(call_state& call) {
  --service_of(call).parked_calls;
  pending_bytes_ -= std::exchange(call.pending_bytes, 0);
}

void call_manager::arm_timer(call_state& call) {
  wheel_.arm(call_slab::slot_of(call.id), std::min(call.wake_at, call.spec.deadline));
}

void call_manager::on_timer(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (now < call.wake_at) return arm_timer(call);
  switch (call.phase) {
    case phase::parked: {
      const bool is_served = call.spec.pinned_node ? peers_.find(call.spec.pinned_node) != nullptr
                                                   : service_of(call).replica_count > 0;
      if (!is_served) return finish_call(call, {}, no_replicas_error(view_of(call, now)), now, out);
      return start(call, now, out);
    }
    case phase::backoff:
      return start(call, now, out);
    case phase::in_flight:
      if (call.hedge == call_state::hedge::scheduled) return try_hedge(call, now, out);
      return check_stalled(call, now, out);
    case phase::ended:
      return;
  }
}

void call_manager::tick(time_point now, actions& out) {
  due_slots_.clear();
  wheel_.advance(now, due_slots_);
  for (const std::uint32_t slot : due_slots_)
    if (call_state& call = slab_.at(slot); call.phase != phase::ended) on_timer(call, now, out);
}

// --- Finishing calls --------------------------------------------------------------------------------

void call_manager::expire(call_state& call, time_point now, actions& out) {
  const bool reached_replica = call.counted_attempts() > 0 || call.redirected || call.unknown_outcomes > 0;
  const bool was_only_rejected = !reached_replica && call.exempt_attempts > 0;
  service_state& service = service_of(call);
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    if (!call.states[i].in_flight) continue;
    call.records[i].code = code::deadline_exceeded;
    call.records[i].note = "deadline exceeded";
    const bool is_replica_failure = had_enough_time(call, i, service, now);
    if (!call.is_pinned())
      service.throttle_for(call.spec).on_timeout(call.spec.traits.criticality_or_normal(),
                                                 call.records[i].started, now);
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

void call_manager::cancel(call_id id, time_point now, actions& out) {
  if (call_state* call = slab_.find(id))
    finish_call(*call, {}, cancelled_error(view_of(*call, now)), now, out);
}

void call_manager::add_to_recent_calls(const call_state& call, attempt_id winner, const error& failure,
                                       time_point now) {
  service_state& service = service_of(call);
  auto reason = reason_to_record(call, winner, failure.code, service, now);
  if (!reason && recent_.is_tapped(service.name, call.spec.method_name, now - call.started, now))
    reason = recent_call::reason::tapped;
  if (reason) record_call(recent_, *reason, call, winner, failure, service, peers_.nodes(), now);
}

void call_manager::await_stream_end(const call_state& call, attempt_id winner, time_point now) {
  // Show a resumption at once, because the stream may stay open for days.
  const bool is_resumed = !call.spec.resumption.empty();
  if (is_resumed) add_to_recent_calls(call, winner, {}, now);
  ++service_of(call).open_streams;
  streams_.insert_or_assign(winner.value,
                            streaming_call{call, std::string(call.spec.method_name), is_resumed});
}

void call_manager::finish_call(call_state& call, attempt_id winner, error failure, time_point now,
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
  if (std::exchange(call.has_stream, false)) {
    await_stream_end(call, winner, now);
  } else if (!call.spec.is_poll) {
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

std::span<const attempt_record> call_manager::history(call_id id) const {
  const call_state* call = slab_.find_including_ended(id);
  return call != nullptr ? std::span<const attempt_record>(call->records) : std::span<const attempt_record>{};
}

}  // namespace troupe::router
