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

// A new router's links come up one by one, and the first one would get all calls that were made meanwhile. So
// only the very first call is sent at once. The next ones wait for the other links, for at most a tenth of
// their timeout. Returns until when the call waits, or `now`.
time_point wait_for_links_until(const call_state& call, const service_state& service,
                                const peer_manager& peers, duration patience, time_point now) {
  if (!peers.is_dialing() || service.first_attempt == never) return now;
  if (call.spec.affinity || call.spec.pinned_node || !call.records.empty()) return now;
  const time_point until =
      std::min(service.first_attempt + patience, call.began + (call.spec.deadline - call.began) / 10);
  if (until <= now) return now;
  for (const auto& [id, node] : peers.nodes())
    if (node.is_dialled_first() && node.serves(call.spec.service)) return until;
  return now;
}

}  // namespace

call_manager::call_manager(const options& settings, service_table& services, peer_manager& peers,
                           random_source& random, time_point now)
    : settings_(settings),
      services_(services),
      peers_(peers),
      random_(random),
      slab_(settings.max_calls),
      wheel_(now) {}

// --- Beginning ----------------------------------------------------------------------------------------

call_id call_manager::begin(const call_spec& spec, time_point now, actions& out) {
  TROUPE_INVARIANT(spec.service < services_.size());
  ++counted_.calls;
  const std::uint32_t method_index = services_[spec.service].methods.intern(spec.method);
  call_state* call = slab_.acquire();
  if (call == nullptr) {
    ++counted_.failed;
    services_[spec.service].totals.count_refused(method_index, spec.method_name);
    const call_state& refused = slab_.refuse();
    out.push_back(finish{refused.id, {}, too_many_calls(slab_.live())});
    return refused.id;
  }
  const call_id id = call->id;
  call->spec = spec;
  call->method_index = method_index;
  call->began = now;
  call->sampled = spec.trace.is_sampled();
  service_state& service = service_of(*call);
  call->has_owner = service.owners && spec.affinity && !spec.pinned_node;
  ++service.calls;
  ++service.parked;  // as every call is until its first attempt
  if (spec.pinned_node) {
    if (node_state* node = peers_.find(spec.pinned_node)) peers_.subsets().reach_out(*node, now, out);
  } else if (service.used == service_state::use::not_yet) {
    peers_.subsets().open(spec.service, out);
  }
  if (!call->is_pinned() &&
      service.throttle_for(spec).refuses(spec.traits.criticality_or_normal(), spec.shedding_priority, now)) {
    ++counted_.throttled;
    call->advice = rpc::retry_advice::do_not_retry;
    finish_call(*call, {}, throttled(view_of(*call, now)), now, out);
    return id;
  }
  service.budget.earn(now);
  if (spec.traits.hedge == rpc::hedging::on) service.hedges.earn(now);
  start(*call, now, out);
  return id;
}

void call_manager::start(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (call.has_owner) return seek_owner(call, now, out);
  if (waits_for_affinity_peer(call, now, out)) {
    set_phase(call, phase::parked);
    call.wake = call.began + settings_.connect_wait_timeout;
    return arm(call);
  }
  const time_point until =
      wait_for_links_until(call, service_of(call), peers_, settings_.connect_wait_timeout, now);
  if (until > now) {
    set_phase(call, phase::parked);
    call.wake = until;
    return arm(call);
  }
  const auto picked =
      pick_replica(call, balancing::pick_args::reuse_policy::last_resort, service_of(call), random_, now);
  if (picked) {
    launch(call, *picked, now, out);
  } else {
    park(call, now, out);
  }
}

void call_manager::seek_owner(call_state& call, time_point now, actions& out) {
  const duration patience = settings_.connect_wait_timeout;
  const auto route = route_to_owner(call, service_of(call), peers_, patience, random_, now, out);
  if (route.replica) return launch(call, *route.replica, now, out);
  park(call, now, out);
  if (route.waits_for_connection && call.phase == phase::parked) {
    call.wake = now + patience;
    arm(call);
  }
}

// The key's owner may be a replica whose first link is still being made, in a router that has just started,
// or one beyond the aperture, to which there was no reason to make one.
bool call_manager::waits_for_affinity_peer(const call_state& call, time_point now, actions& out) {
  if (!call.spec.affinity || call.spec.pinned_node || !call.records.empty()) return false;
  if (now >= call.began + settings_.connect_wait_timeout) return false;
  service_state& service = service_of(call);
  if (!peers_.is_dialing() && !service.windowed) return false;
  const auto home = service.replicas.home_of(*call.spec.affinity);
  if (!home) return false;
  node_state& owner = *peers_.find(service.replicas.node_of(*home));
  if (service.windowed) peers_.subsets().reach_out(owner, now, out);
  return owner.is_dialled_first();
}

call_manager::launched call_manager::try_fresh(call_state& call, time_point now, actions& out) {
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
  ++counted_.attempts;
  service.first_attempt = std::min(service.first_attempt, now);
  if (call.outstanding == 1) {
    const first_look look = first_look_at(settings_, call, service, now);
    call.wake = look.at;
    if (look.is_for_hedge) call.hedge = call_state::hedge::awaited;
  }
  set_phase(call, phase::under_way);
  arm(call);
  // Once a call, and only at first: a further attempt has waited enough.
  auto& bounce_at = call.states[index].picked.redirect_threshold;
  if (index > 0) bounce_at = 0;
  out.push_back(send_attempt{call.id, call.attempt(index), call.records[index].node,
                             static_cast<std::uint8_t>(index + (call.bounced ? 0 : 1)),
                             call.spec.deadline - now, bounce_at});
  if (index == 0) send_probes(call.spec.service, now, out);
}

// --- Load probes --------------------------------------------------------------------------------------

// With first attempts, so that the rate of probes follows the rate of calls: further attempts, of which there
// are more when replicas are in trouble, add none.
void call_manager::send_probes(service_ref service, time_point now, actions& out) {
  balancing::replica_set& replicas = services_[service].replicas;
  while (const auto due = replicas.probe_due(random_, now)) {
    ++counted_.probes;
    out.push_back(probe{replicas.node_of(*due), service});
  }
}

void call_manager::load_told(node_id by, service_ref service, const rpc::load_report& load, time_point now) {
  const auto* replica = peers_.find_replica(by, service);
  if (replica == nullptr) return;
  ++counted_.probe_responses;
  balancing::replica_set& replicas = services_[service].replicas;
  replicas.probed(replica->index, replicas.life_of(replica->index), load, now);
}

// --- Backups and hedges -------------------------------------------------------------------------------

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

void call_manager::back_up(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  const auto planned = plan_backup(settings_, call, service_of(call), peers_.nodes(), random_, now);
  if (planned.budget_exhausted) ++counted_.budget_exhausted;
  if (!planned.replica) return arm(call);
  ++counted_.stall_hedges;
  launch(call, *planned.replica, now, out);
}

void call_manager::hedge(call_state& call, time_point now, actions& out) {
  const auto planned = plan_hedge(settings_, call, service_of(call), random_, now);
  if (planned.budget_exhausted) ++counted_.budget_exhausted;
  if (!planned.replica) return arm(call);
  ++counted_.hedges;
  launch(call, *planned.replica, now, out);
}

void call_manager::back_up_attempts_on(node_id node, time_point now, actions& out) {
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot) {
    call_state& call = slab_.at(slot);
    if (!needs_backup(call, node, peers_.nodes())) continue;
    if (call.has_owner) {
      // Nobody else would execute it while its owner is only silent.
      if (peers_.find(node)->status != node_status::gone) continue;
      const auto last = call.attempt(call.states.size() - 1);
      out.push_back(cancel_attempt{last, node});
      answered(last, {retry::attempt_outcome::lost, code::unavailable, "its node is gone"}, now, out);
      continue;
    }
    call.backup = call_state::backup::wanted;
    back_up(call, now, out);
  }
}

// --- Parked -------------------------------------------------------------------------------------------

void call_manager::park(call_state& call, time_point now, actions& out) {
  bool offered = false;
  bool full = false;
  bool may_come = false;
  for (const auto& [id, node] : peers_.nodes()) {
    if (call.spec.pinned_node && id != call.spec.pinned_node) continue;
    const auto* const replica = node.find(call.spec.service);
    if (replica == nullptr) continue;
    if (!call.is_pinned() && service_of(call).availability.passes_over(replica->index, call.method_key()))
      continue;
    offered = true;
    full |= node.link == link_state::up && node.congested;
    may_come |= node.link == link_state::dialing;
  }
  if (!full && !may_come && !call.spec.pinned_node)
    may_come = peers_.subsets().reach_beyond(call.spec.service, call.method_key(), now, out);
  if (full && !may_come && call.waiting_bytes == 0) {
    if (waiting_bytes_ + call.spec.bytes > settings_.max_pending_bytes)
      return finish_call(call, {}, all_congested(view_of(call, now)), now, out);
    call.waiting_bytes = call.spec.bytes;
    waiting_bytes_ += call.waiting_bytes;
  }
  set_phase(call, phase::parked);
  call.wake =
      offered ? never : std::max(call.began + settings_.wait_for_ready_timeout, now + timer_wheel::tick);
  arm(call);
}

bool call_manager::is_awaited(node_id node) const {
  const bool any_parked = std::any_of(services_.begin(), services_.end(),
                                      [](const auto& service) { return service->parked > 0; });
  for (std::uint32_t slot = 1; any_parked && slot < slab_.size(); ++slot)
    if (const call_state& call = slab_.at(slot); call.phase == phase::parked && call.spec.pinned_node == node)
      return true;
  return false;
}

void call_manager::restart_parked(node_id id, time_point now, actions& out) {
  const node_state* node = peers_.find(id);
  if (node == nullptr || !node->takes_calls()) return;
  const bool any_parked =
      std::any_of(node->replicas.begin(), node->replicas.end(),
                  [&](const node_state::replica& replica) { return services_[replica.service].parked > 0; });
  if (!any_parked) return;
  for (std::uint32_t slot = 1; slot < slab_.size(); ++slot)
    if (call_state& call = slab_.at(slot); call.phase == phase::parked) start(call, now, out);
}

// --- Timers -------------------------------------------------------------------------------------------

void call_manager::set_phase(call_state& call, phase to) {
  if (call.phase == to) return;
  if (call.phase == phase::parked) leave_parking(call);
  if (to == phase::parked) ++service_of(call).parked;
  call.phase = to;
}

void call_manager::leave_parking(call_state& call) {
  --service_of(call).parked;
  waiting_bytes_ -= std::exchange(call.waiting_bytes, 0);
}

void call_manager::arm(call_state& call) {
  wheel_.arm(call_slab::slot_of(call.id), std::min(call.wake, call.spec.deadline));
}

void call_manager::wake(call_state& call, time_point now, actions& out) {
  if (now >= call.spec.deadline) return expire(call, now, out);
  if (now < call.wake) return arm(call);
  switch (call.phase) {
    case phase::parked: {
      const bool expected = call.spec.pinned_node ? peers_.find(call.spec.pinned_node) != nullptr
                                                  : service_of(call).offered_by > 0;
      if (!expected) return finish_call(call, {}, nobody_offers(view_of(call, now)), now, out);
      return start(call, now, out);
    }
    case phase::waiting:
      return start(call, now, out);
    case phase::under_way:
      if (call.hedge == call_state::hedge::awaited) return hedge(call, now, out);
      return look_at_stalled(call, now, out);
    case phase::ended:
      return;
  }
}

void call_manager::tick(time_point now, actions& out) {
  due_.clear();
  wheel_.advance(now, due_);
  for (const std::uint32_t slot : due_)
    if (call_state& call = slab_.at(slot); call.phase != phase::ended) wake(call, now, out);
}

// --- Ending -------------------------------------------------------------------------------------------

void call_manager::expire(call_state& call, time_point now, actions& out) {
  const bool reached = call.reached() > 0 || call.bounced;
  const bool refused = !reached && call.excused > 0;
  service_state& service = service_of(call);
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    if (!call.states[i].under_way) continue;
    call.records[i].code = code::deadline_exceeded;
    call.records[i].note = "no answer by the deadline";
    const bool had_time = had_enough_time(call, i, service, now);
    if (!call.is_pinned())
      service.throttle_for(call.spec).unanswered(call.spec.traits.criticality_or_normal(),
                                                 call.records[i].started, now);
    out.push_back(cancel_attempt{call.attempt(i), call.records[i].node});
    end_attempt(call, i, had_time ? balancing::outcome::failure : balancing::outcome::withdrawn, nullptr,
                service, now);
  }
  const failure_view view = view_of(call, now);
  if (call.waiting_bytes > 0) return finish_call(call, {}, all_congested(view), now, out);
  if (refused) return finish_call(call, {}, still_refused(view), now, out);
  const bool timed_out = reached || call.spec.deadline <= call.began;
  finish_call(call, {}, timed_out ? out_of_time(view) : nobody_reachable(view), now, out);
}

void call_manager::cancel(call_id id, time_point now, actions& out) {
  if (call_state* call = slab_.find(id)) finish_call(*call, {}, cancelled(view_of(*call, now)), now, out);
}

void call_manager::finish_call(call_state& call, attempt_id winner, error failure, time_point now,
                               actions& out) {
  service_state& service = service_of(call);
  for (std::size_t i = 0; i < call.states.size() && call.outstanding > 0; ++i) {
    if (!call.states[i].under_way) continue;
    call.records[i].code = code::cancelled;
    call.records[i].note = winner ? "withdrawn: another attempt answered first" : "withdrawn: the call ended";
    out.push_back(cancel_attempt{call.attempt(i), call.records[i].node});
    end_attempt(call, i, balancing::outcome::withdrawn, nullptr, service, now);
  }
  if (!winner && failure.code != code::cancelled) ++counted_.failed;
  if (call.phase == phase::parked) leave_parking(call);
  --service.calls;
  wheel_.disarm(call_slab::slot_of(call.id));
  auto why = worth_remembering(call, winner, failure.code, service, now);
  if (!why && recent_.is_tapped(service.name, call.spec.method_name, now - call.began, now))
    why = recent_call::reason::tapped;
  if (why) remember(recent_, *why, call, winner, failure, service, peers_.nodes(), now);
  service.totals.count(call, winner ? call.records[call_state::index_of(winner)].code : failure.code, now);
  slab_.release(call);
  auto& done = std::get<finish>(out.emplace_back(std::in_place_type<finish>));
  done.call = call.id;
  done.winner = winner;
  done.failure = std::move(failure);
  if (!winner) done.advice = call.advice;
}

std::span<const attempt_record> call_manager::history(call_id id) const {
  const call_state* call = slab_.find_ended(id);
  return call != nullptr ? std::span<const attempt_record>(call->records) : std::span<const attempt_record>{};
}

}  // namespace troupe::router
