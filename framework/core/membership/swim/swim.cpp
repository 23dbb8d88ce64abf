#include "membership/swim/swim.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/name_validation.hpp"

namespace troupe::membership {

namespace {

/// The longest time for which a leaving node waits to pass its change of the replicated value to a peer.
constexpr duration value_handoff_timeout = 1s;
constexpr duration reap_interval = 10s;
/// How long a member that left gracefully stays in the member list. Its process cannot return, so it is kept
/// only for operators to see.
constexpr duration left_retention = 5min;
/// The number of other members that a node suggests instead when it is too busy to exchange member lists.
constexpr std::size_t alternative_count = 3;

}  // namespace

/// Several initializers draw from `random_`, so reordering the data members changes the behavior for a given
/// random seed.
swim::swim(const options& settings, identity self, std::string name, endpoint address, std::uint64_t seed,
           time_point now, std::shared_ptr<replicated_value> value)
    : settings_(settings),
      first_epoch_(self.epoch),
      started_at_(now),
      random_(seed),
      next_sequence_(random_() >> 1),
      prober_(now + from_seconds(to_seconds(settings.probe_interval) * random_.uniform())),
      sync_schedule_(now + jittered(settings.push_pull_interval, random_), now),
      seeds_(now + jittered(settings.probe_interval, random_)),
      table_(self, settings.max_tombstones),
      value_(std::move(value)),
      next_reap_(now + reap_interval),
      health_(settings.max_local_health_multiplier),
      gossip_(settings, now),
      events_(settings, now),
      failure_detector_(settings),
      sync_sessions_(settings, now) {
  TROUPE_INVARIANT(settings.min_probe_timeout <= settings.max_probe_timeout);
  TROUPE_INVARIANT(self.node && self.epoch);
  TROUPE_INVARIANT(is_valid_name(name, max_node_name_bytes));
  table_.insert({.id = self, .attributes = make_attributes(std::move(name), address), .state_since = now},
                random_);
}

swim_context swim::make_context(time_point now, actions& out) {
  return {settings_, random_,          table_,  *value_, probe_history_, health_,
          gossip_,   sync_schedule_,   events_, stats_,  next_sequence_, now,
          out,       max_epoch_at(now)};
}

epoch swim::max_epoch_at(time_point now) const {
  return {max_epoch_lead + first_epoch_.value + static_cast<std::uint64_t>(to_micros(now - started_at_))};
}

std::optional<member> swim::find(node_id node) const {
  const auto* record = table_.find(node);
  if (record == nullptr) return std::nullopt;
  return table_.to_member(*record);
}

std::optional<update> swim::update_of(node_id node) const {
  const auto* record = table_.find(node);
  if (record == nullptr) return std::nullopt;
  return table_.to_update(*record, update_content::full);
}

counters swim::stats() const {
  auto snapshot = stats_;
  snapshot.dropped_broadcasts = gossip_.broadcasts().dropped();
  return snapshot;
}

// --- Local commands --------------------------------------------------------------------------------

void swim::join(std::vector<endpoint> seeds, time_point now, actions& out) {
  seeds_.join(std::move(seeds), make_context(now, out));
}

void swim::publish(std::vector<service_entry> services, std::string zone, time_point now, actions& out) {
  auto updated = own_registration();
  updated.services = std::move(services);
  updated.zone = std::move(zone);
  publish(std::move(updated), now, out);
}

void swim::publish(registration updated, time_point now, actions& out) {
  if (!table_.is_running()) return;
  auto& local = table_.self();
  updated.version = local.registration_version();
  if (updated == own_registration()) return;
  ++updated.version;
  if (!is_within_limits(updated) || size_bound(updated) > settings_.max_registration_bytes) {
    out.warnings.push_back(
        "cannot announce this node's services: its registration (service list and zone) is too large (" +
        std::to_string(size_bound(updated)) + " bytes; the limit is " +
        std::to_string(settings_.max_registration_bytes) +
        ") or has an invalid field (service names must be 1 to 128 bytes, the zone at most "
        "64 bytes, and weights 1 to 10,000)");
    return;
  }
  table_.modify(local, [&](member_record& record) {
    record.registration = std::make_shared<const registration>(std::move(updated));
  });
  const auto context = make_context(now, out);
  announce_change(broadcast_priority::registration, update_content::full, context);
  release_events(context);
}

void swim::set_mode(mode new_mode, time_point now, actions& out) {
  if (!table_.is_running() || self().mode == new_mode) return;
  auto& local = table_.self();
  // Peers ignore an update that does not raise the incarnation number, so increment it along with the mode.
  table_.modify(local, [&](member_record& record) {
    record.mode = new_mode;
    ++record.incarnation;
  });
  const auto context = make_context(now, out);
  announce_change(broadcast_priority::join, update_content::version_only, context);
  release_events(context);
}

void swim::announce_change(broadcast_priority priority, update_content content,
                           const swim_context& context) const {
  context.emit_event(event_kind::changed, self());
  context.broadcast(self(), priority, content);
  context.gossip_now();
}

void swim::merge_value(const std::vector<std::string>& entries, time_point now, actions& out) {
  const auto previous_digest = value_->digest();
  value_->merge(entries);
  if (value_->digest() != previous_digest) sync_schedule_.push_value(make_context(now, out));
}

void swim::share_value(time_point now, actions& out) {
  has_unshared_change_ = true;
  sync_schedule_.push_value(make_context(now, out));
}

void swim::on_tcp_ping_ack(identity peer, time_point now, actions& out) {
  const auto* record = table_.find(peer.node);
  if (!table_.is_running() || record == nullptr || record->id != peer) return;
  table_.record_contact(peer, now);
  const auto context = make_context(now, out);
  const auto probe = prober_.on_tcp_ping_ack(peer, context);
  if (!probe) return;
  on_probe_result(*probe, context);
  release_events(context);
}

// --- Timers ----------------------------------------------------------------------------------------

void swim::tick(time_point now, actions& out) {
  const auto context = make_context(now, out);
  if (table_.is_running()) run_timers(context);
  if (table_.is_running() && leave_at_ <= now) announce_leave(context);
  leave_.tick(context);
  gossip_.tick(context);
  release_events(context);
}

void swim::run_timers(const swim_context& context) {
  detect_stall(context);
  seeds_.tick(context);
  if (const auto probe = prober_.tick(context)) on_probe_result(*probe, context);
  prober_.start_next_probe(failure_detector_.suspicions(), context);
  if (may_have_lost_many(context) && !isolation_.is_isolated()) isolation_.start_partition_check(context);
  if (isolation_.is_partition_check_due(context.now)) run_partition_check(context);
  indirect_probes_.tick(context);
  for (const auto node : failure_detector_.tick(isolation_, context)) prober_.cancel(node);
  sync_schedule_.tick(context);
  seeds_.heal(isolation_.is_isolated(), context);
  if (context.now >= next_reap_) reap_departed(context);
}

/// Replaces members with tombstones some time after they died or left. Until then, a dead member is still
/// contacted, in case it was only partitioned.
void swim::reap_departed(const swim_context& context) {
  next_reap_ = context.now + std::min(reap_interval, settings_.reconnect_timeout);
  std::vector<node_id> expired;
  for (const auto& record : table_.members().departed()) {
    const auto age = context.now - record.state_since;
    if (age >= settings_.reconnect_timeout || (record.state == state::left && age >= left_retention))
      expired.push_back(record.id.node);
  }
  for (const auto node : expired) context.forget(node);
}

time_point swim::next_deadline() const {
  const auto deadline = std::min({gossip_.next_deadline(), events_.next_deadline(), leave_.next_deadline()});
  if (!table_.is_running()) return deadline;
  return std::min({deadline, prober_.next_deadline(), sync_schedule_.next_deadline(), seeds_.next_deadline(),
                   next_reap_, indirect_probes_.next_deadline(), isolation_.next_deadline(),
                   failure_detector_.next_deadline(settings_), leave_at_});
}

/// Detects that this process was paused or starved of CPU, in which case its deadlines have passed while the
/// acks sat unread in the socket. To avoid blaming peers for that, cancels the current probes and extends all
/// suspicions by the lost time.
void swim::detect_stall(const swim_context& context) {
  // Ignore the deadlines for declaring suspected members dead. A peer's confirmation can move such a deadline
  // into the past, which would look as if this process had been paused.
  const auto due = std::min(
      {prober_.earliest_scheduled(), sync_schedule_.next_periodic(), seeds_.next_deadline(), next_reap_});
  if (context.now - due <= settings_.max_probe_timeout) return;
  ++stats_.stalls;
  health_.adjust(+1);
  failure_detector_.suspicions().modify_all([&](suspicion& entry) { entry.postpone(context.now - due); });
  isolation_.cancel_partition_check();
  cancel_probes();
}

/// Updates the probe history, the local health score and the target's state after a probe.
void swim::on_probe_result(const probe_result& probe, const swim_context& context) {
  const auto node = probe.target.node;
  // If the member already failed to respond when this node pinged all members (a partition check), it is
  // expected to fail probes. So do not count the failure against this node's own health score.
  if (failure_detector_.suspicions().is_verified(node)) {
    if (probe.outcome == probe_outcome::failed) return;
    failure_detector_.suspicions().set_verified(node, false);
  }
  probe_history_.record(node, probe.outcome, context.now);
  update_isolation(context);
  if (probe.outcome == probe_outcome::failed) {
    // Each peer that was asked to ping the target and sent neither an ack nor a nack suggests a problem with
    // this node's own network.
    health_.adjust(probe.helper_count > 0 ? static_cast<int>(probe.missed_nacks) : 1);
    // If all are silent, this node's own network is the likelier cause, and not worth an expensive check.
    has_silent_helpers_ = probe.missed_nacks > 0 && (probe.missed_nacks < probe.helper_count ||
                                                     partition_check::is_cheap(table_.live_count()));
    auto* const record = table_.find(node);
    if (record != nullptr && record->id == probe.target)
      failure_detector_.suspect(*record, isolation_, context);
    return;
  }
  health_.adjust(-1);
  if (health_.value() == 0) has_silent_helpers_ = false;
}

// --- Isolation -------------------------------------------------------------------------------------

void swim::update_isolation(const swim_context& context) {
  const bool is_cut_off = probe_history_.is_cut_off(settings_.isolation_percent);
  if (is_cut_off == isolation_.is_isolated()) return;
  if (!is_cut_off) {
    failure_detector_.retract_own_suspicions(context);
    end_isolation(context);
    return context.log_warning("this node can reach its peers again and is no longer isolated");
  }
  ++stats_.isolations;
  isolation_.begin(context.now);
  failure_detector_.suspicions().modify_all([](suspicion& entry) { entry.set_verified(false); });
  // Drop this node's queued reports of failures, so that they do not spread when its network recovers.
  for (const auto node : table_.reported_by(table_.self_id())) gossip_.broadcasts().remove(node);
  context.log_warning(
      "this node is isolated: it reached only " + std::to_string(probe_history_.recent_reached_count()) +
      " of the last " + std::to_string(probe_history_.recent_target_count()) +
      " nodes that it probed, and will not declare members dead on its own; check its network");
}

void swim::end_isolation(const swim_context& context) {
  isolation_.end();
  // While this node was isolated, it put off declaring suspected members dead. Restart their timers, so that
  // each has the full timeout to prove that it is alive.
  failure_detector_.suspicions().modify_all([&](suspicion& entry) { entry.restart(context.now); });
  prober_.cancel();  // discard the current probe, which started while this node was cut off and is unreliable
  prober_.start_next_by(context.now + settings_.probe_interval);
}

/// Helpers that have failed together with a probe's target lower this node's health, just as a problem of its
/// own would. Only a partition check can distinguish them.
bool swim::may_have_lost_many(const swim_context& context) const {
  const int silent_helpers = table_.live_count() > 3 ? 2 : 1;
  return failure_detector_.has_many_suspects(context) ||
         (has_silent_helpers_ && health_.value() >= silent_helpers);
}

void swim::run_partition_check(const swim_context& context) {
  if (isolation_.record_sample_acks(context)) update_isolation(context);
  // A node with so few peers never blames its own network. Its slowed probes would reach the same verdicts,
  // but one at a time.
  if (table_.live_count() <= probe_history::min_targets)
    for (const auto peer : isolation_.unanswered_sample())
      if (auto* const record = table_.find(peer.node); record != nullptr && record->id == peer)
        failure_detector_.suspect(*record, isolation_, context);
  const auto unresponsive =
      isolation_.run_partition_check(isolation_.is_isolated() || may_have_lost_many(context), context);
  if (isolation_.next_deadline() == never) has_silent_helpers_ = false;  // The next check needs new evidence.
  if (unresponsive.empty()) return;
  if (isolation_.is_isolated()) end_isolation(context);
  probe_history_.clear_targets();
  health_.reset();
  failure_detector_.mark_unresponsive(unresponsive, context);
  // The current probe was slowed by the poor health, and a death needs a recent successful one.
  prober_.cancel();
  prober_.start_next_by(context.now);
}

void swim::release_events(const swim_context& context) {
  if (table_.is_running())
    events_.release(settings_, failure_detector_.suspicions(), context.now, context.out.events);
  else
    events_.release_all(context.now, context.out.events);
}

// --- Shutdown --------------------------------------------------------------------------------------

void swim::leave(time_point now, actions& out) {
  if (!table_.is_running()) return;
  const auto context = make_context(now, out);
  if (!has_unshared_change_ || table_.is_alone()) return announce_leave(context);
  leave_at_ = std::min(leave_at_, now + value_handoff_timeout);
  sync_schedule_.push_value(context);
}

void swim::announce_leave(const swim_context& context) {
  const auto& local = failure_detector_.set_state(table_.self(), state::left, {}, context);
  cancel_probes();
  context.emit_event(event_kind::left, local);
  context.broadcast(local, broadcast_priority::refutation);
  leave_.begin(context);
  release_events(context);
}

/// Handles a report that a newer process at `address` has this node's name.
void swim::on_successor(epoch successor_epoch, const endpoint& address, const swim_context& context) {
  if (!verifies_successors_) return yield_to_successor(address, context);
  if (successor_ping_) return;
  successor_ping_ = {{table_.self_id(), successor_epoch}, address};
  context.out.tcp_pings.push_back(*successor_ping_);
}

void swim::on_successor_pinged(identity successor, bool has_responded, time_point now, actions& out) {
  if (!successor_ping_ || successor_ping_->target != successor) return;
  const auto address = std::exchange(successor_ping_, std::nullopt)->address;
  if (!table_.is_running() || successor.epoch <= self().id.epoch) return;
  const auto context = make_context(now, out);
  if (has_responded) {
    yield_to_successor(address, context);
  } else {
    context.log_warning("gossip reports that another process has this node's name at " + to_string(address) +
                        ", but none with this node's certificate responds there; if this repeats, rotate the "
                        "cluster key");
    renew_epoch(successor.epoch, context);
  }
  release_events(context);
}

void swim::yield_to_successor(const endpoint& address, const swim_context& context) {
  const auto& local = failure_detector_.set_state(table_.self(), state::left, {}, context);
  cancel_probes();
  gossip_.disable();
  context.out.stop_reason = "another process has started under the name '" + local.attributes->name +
                            "' at " + to_string(address) +
                            "; stopping this process because node names must be unique";
  context.emit_event(event_kind::left, local);
}

void swim::cancel_probes() {
  prober_.cancel();
  indirect_probes_.clear();
}

void swim::advance_epoch_past(epoch previous, time_point now, actions& out) {
  if (previous < table_.self_identity().epoch || previous > max_epoch_at(now)) return;
  table_.set_local_epoch({previous.value + 1});
  out.new_identity = table_.self_identity();
}

// --- Packets ---------------------------------------------------------------------------------------

void swim::receive(const packet& incoming, endpoint from, time_point now, actions& out) {
  const auto context = make_context(now, out);
  handle_packet(incoming, from, context);
  release_events(context);
}

void swim::handle_packet(const packet& incoming, const endpoint& from, const swim_context& context) {
  const auto reply_to =
      incoming.from_address && !incoming.from_address.is_unspecified() ? incoming.from_address : from;
  if (!table_.is_running())
    return incoming.kind == packet_kind::ack ? leave_.receive_ack(incoming, context)
                                             : leave_.receive_packet(incoming, reply_to, context);
  if (!is_for_this_node(incoming, reply_to, context)) {
    ++stats_.ignored_packets;
    return;
  }
  on_contact(context);
  seeds_.on_reached();
  const bool needs_correction = has_stale_view_of_self(incoming);
  const update_source source{channel::packet, propagation_mode::rebroadcast, incoming.from, reply_to};
  for (const auto& member_update : incoming.updates) {
    if (table_.members().size() == 1 && member_update.subject.node != table_.self_id()) continue;
    apply_merge_result(merge_update(member_update, source, failure_detector_, context), context);
    if (!table_.is_running()) return;
  }
  switch (incoming.kind) {
    case packet_kind::ping:
      return receive_ping(incoming, reply_to, needs_correction, context);
    case packet_kind::ping_request:
      indirect_probes_.accept(incoming, reply_to, context);
      break;
    case packet_kind::ack:
      receive_ack(incoming, reply_to, context);
      break;
    case packet_kind::nack:
      prober_.receive_nack(incoming);
      break;
    case packet_kind::gossip:
      break;
  }
  if (!needs_correction && !context.must_notify(incoming.from)) return;
  packet notice = context.make_packet(packet_kind::gossip);
  if (needs_correction) notice.updates.push_back(table_.to_update(self()));
  context.add_updates(notice, incoming.from, max_response_bytes(incoming, reply_to));
  context.send(reply_to, std::move(notice));
}

/// Returns the size limit for the response to `incoming`. Unless the sender is a known member at `reply_to`,
/// the address may be spoofed, so the limit is the size of the request. This prevents amplification attacks.
std::size_t swim::max_response_bytes(const packet& incoming, const endpoint& reply_to) const {
  const auto* const record = table_.find(incoming.from.node);
  const bool is_member = record != nullptr && record->id == incoming.from &&
                         record->attributes->address.address == reply_to.address;
  return is_member ? settings_.max_packet_bytes : std::min(settings_.max_packet_bytes, size_bound(incoming));
}

/// Returns true if the packet should be processed. Returns false for a packet from or to another run of this
/// node. Runs are identified by an increasing number, the epoch, and such a packet is handled here:
/// - If the other run's epoch is lower, this node replies with its current epoch.
/// - If it is higher and that run sent the packet from another address, that run has taken over the node's
///   name; see `on_successor`.
/// - If it is higher in any other case, this node switches to an epoch above it.
bool swim::is_for_this_node(const packet& incoming, const endpoint& reply_to, const swim_context& context) {
  const auto& local = table_.self_identity();
  if (!table_.is_running() || !incoming.from.node || !incoming.from.epoch || incoming.from == local)
    return false;
  const bool targets_other = incoming.kind == packet_kind::ping && incoming.target != local;
  const bool is_from_other_epoch = incoming.from.node == local.node;
  if (!is_from_other_epoch && !(targets_other && incoming.target.node == local.node)) return !targets_other;
  const auto& other_instance = is_from_other_epoch ? incoming.from : incoming.target;
  if (other_instance.epoch > local.epoch) {
    if (is_from_other_epoch && reply_to != self().attributes->address)
      return on_successor(other_instance.epoch, reply_to, context), false;
    renew_epoch(other_instance.epoch, context);  // outrank an earlier run at this address
  }
  if (other_instance.epoch < local.epoch) {
    packet notice = context.make_packet(packet_kind::gossip);
    notice.receiver = incoming.from;
    notice.updates.push_back(table_.to_update(self()));
    context.send(reply_to, std::move(notice));
  }
  return false;
}

/// Returns true if the packet describes this node as not alive, or describes an earlier run of it (an older
/// epoch). The response must then carry a correction, because two nodes that consider each other dead do not
/// gossip to each other.
bool swim::has_stale_view_of_self(const packet& incoming) const {
  const auto& local = table_.self_identity();
  return std::any_of(incoming.updates.begin(), incoming.updates.end(), [&](const update& member_update) {
    return member_update.subject.node == local.node &&
           (member_update.state != state::alive || member_update.subject.epoch < local.epoch);
  });
}

void swim::receive_ping(const packet& incoming, const endpoint& reply_to, bool needs_correction,
                        const swim_context& context) {
  packet ack = context.make_packet(packet_kind::ack, table_.self_identity(), incoming.sequence);
  if (needs_correction) ack.updates.push_back(table_.to_update(self()));
  const auto max_bytes = max_response_bytes(incoming, reply_to);
  context.add_updates(ack, incoming.from, max_bytes);
  // If the member list hashes differ, the sender may have missed an update. Resend the updates that this node
  // most recently stopped gossiping.
  const auto used_bytes = size_bound(ack);
  if (incoming.digest != 0 && incoming.digest != ack.digest && used_bytes < max_bytes)
    gossip_.broadcasts().append_retired(max_bytes - used_bytes, incoming.from.node, ack.updates);
  context.send(reply_to, std::move(ack));
  if (incoming.digest != 0) sync_schedule_.compare_digest(incoming.digest, reply_to, context);
}

void swim::receive_ack(const packet& incoming, const endpoint& reply_to, const swim_context& context) {
  if (indirect_probes_.forward_ack(incoming, context)) return;
  const bool is_from_target = incoming.from == incoming.target;
  if (is_from_target && incoming.sequence < next_sequence_)
    isolation_.receive_ack(incoming.from, incoming.sequence);
  else if (incoming.sequence < next_sequence_)
    isolation_.receive_indirect_ack(incoming.target, incoming.sequence);
  const auto probe = prober_.receive_ack(incoming, context);
  if (!probe) return;
  if (is_from_target) sync_schedule_.compare_digest(incoming.digest, reply_to, context);
  on_probe_result(*probe, context);
}

/// Raises this node's epoch (its start time, which orders its restarts) above `conflicting_epoch`, and
/// announces the change. This is needed if an earlier run had a clock that was ahead, or if the cluster
/// believes that this node has left.
void swim::renew_epoch(epoch conflicting_epoch, const swim_context& context) {
  if (conflicting_epoch > context.max_epoch) return;
  table_.set_local_epoch({conflicting_epoch.value + 1});
  context.out.new_identity = table_.self_identity();
  announce_change(broadcast_priority::join, update_content::full, context);
}

void swim::on_contact(const swim_context& context) {
  if (isolation_.on_contact(context)) failure_detector_.retract_own_suspicions(context);
}

void swim::apply_merge_result(const merge_result& merged, const swim_context& context) {
  if (merged.successor_epoch) return on_successor(merged.successor_epoch, merged.successor, context);
  if (merged.conflicting_epoch) renew_epoch(merged.conflicting_epoch, context);
  if (merged.new_suspect) prober_.consider_witnessing(merged.new_suspect, context);
  if (merged.departed) prober_.cancel(merged.departed);
}

// --- Syncs -----------------------------------------------------------------------------------------

sync_session swim::begin_sync(endpoint peer_address, sync_message& opening) const {
  sync_session session(sync_session::side::initiator, table_, peer_address, settings_.max_members);
  opening = session.open(table_, value_->digest());
  return session;
}

sync_session swim::serve_sync() const {
  return {sync_session::side::responder, table_, {}, settings_.max_members};
}

void swim::end_sync(sync_session& session) {
  if (!sync_sessions_.end(session)) sync_schedule_.on_sync_failed();
}

sync_message swim::make_tcp_ping(identity target) const {
  return {.kind = sync_kind::ping, .from = table_.self_identity(), .target = target};
}

sync_reply swim::receive_tcp_ping(sync_session& session, const sync_message& ping) {
  if (ping.target != self().id || !table_.is_running())
    return error{
        code::not_found,
        "the TCP ping is addressed to a process that is not running here; this address belongs to node " +
            self().attributes->name};
  seeds_.on_reached();
  session.finish();
  return std::optional(sync_message{.kind = sync_kind::pong, .from = self().id});
}

std::optional<actions::tcp_ping> swim::address_check_for(const sync_message& message) const {
  const auto* const known = table_.find(message.from.node);
  if (message.kind != sync_kind::open || (known != nullptr && known->id == message.from)) return std::nullopt;
  const auto own_update = std::ranges::find(message.updates, message.from, &update::subject);
  if (own_update == message.updates.end()) return std::nullopt;
  return actions::tcp_ping{message.from, own_update->attributes->address};
}

sync_message swim::reject_as_busy(sync_session& session, time_point now, actions& out) {
  ++stats_.rejected_syncs;
  session.reject();
  sync_message busy{.kind = sync_kind::busy, .from = self().id};
  for (const auto node : make_context(now, out).pick_live(alternative_count, session.peer().node))
    busy.alternatives.push_back(table_.find(node)->attributes->address);
  return busy;
}

sync_reply swim::receive_sync(sync_session& session, const sync_message& message, time_point now,
                              actions& out) {
  if (auto status = session.admit(message); !status) {
    ++stats_.malformed_syncs;
    return status.error();
  }
  const auto context = make_context(now, out);
  table_.record_contact(message.from, now);
  on_contact(context);
  if (message.kind == sync_kind::ping) return receive_tcp_ping(session, message);
  if (message.kind == sync_kind::busy || message.kind == sync_kind::unreachable) {
    session.reject();
    if (message.kind == sync_kind::unreachable) seeds_.on_unreachable(session.peer_address(), context);
    seeds_.follow_referral(message.alternatives, context);
    return std::optional<sync_message>();
  }
  if (message.from == table_.self_identity()) {  // This node has reached itself through another address.
    if (!address_error()) seeds_.on_response();
    session.finish();
    if (session.local_side() == sync_session::side::initiator) return std::optional<sync_message>();
    return std::optional(sync_message{.from = message.from});
  }
  // A node with a wrong address must not join by being dialed at another one, such as its DNS record.
  if (message.kind == sync_kind::open && (address_error() || !sync_sessions_.admit(session, context)))
    return std::optional(reject_as_busy(session, now, out));
  const bool is_about_value = message.kind == sync_kind::value ||
                              (message.kind == sync_kind::open && message.value_digest != value_->digest());
  return is_about_value ? exchange_value(session, message, context)
                        : exchange_members(session, message, context);
}

sync_reply swim::exchange_value(sync_session& session, const sync_message& message,
                                const swim_context& context) {
  merge_value(message.value.entries, context.now, context.out);
  sync_outcome outcome{.reply = session.respond_with_value(message, *value_)};
  if (!outcome.reply) return exchange_members(session, session.take_opening(), context);
  sync_sessions_.apply_outcome(session, outcome, context);
  return std::move(outcome.reply);
}

sync_reply swim::exchange_members(sync_session& session, const sync_message& message,
                                  const swim_context& context) {
  if (session.value_digest() == value_->digest()) {
    has_unshared_change_ = false;
    if (leave_at_ != never) leave_at_ = context.now;
  }
  if (table_.is_running()) merge_sync_updates(session, message, context);
  release_events(context);
  if (!table_.is_running())
    return error{code::unavailable, "node " + self().attributes->name + " has left the cluster"};
  auto outcome = session.respond(message, table_);
  for (const auto& tombstone : outcome.departed)
    apply_merge_result(merge_tombstone(tombstone, {}, failure_detector_, context), context);
  release_events(context);
  sync_sessions_.apply_outcome(session, outcome, context);
  return std::move(outcome.reply);
}

void swim::merge_sync_updates(sync_session& session, const sync_message& message,
                              const swim_context& context) {
  seeds_.on_response();
  const bool was_alone = table_.is_alone();
  const auto source = push_pull_sessions::source_of(session, message, context);
  std::vector<update> notices;
  for (const auto& member_update : message.updates) {
    apply_merge_result(merge_update(member_update, source, failure_detector_, context), context);
    if (!table_.is_running()) return;
    if (auto notice = push_pull_sessions::death_notice_for(member_update, context))
      notices.push_back(std::move(*notice));
  }
  for (const auto& tombstone : message.tombstones) {
    apply_merge_result(merge_tombstone(tombstone, source, failure_detector_, context), context);
    if (!table_.is_running()) return;
  }
  push_pull_sessions::send_death_notices(session, std::move(notices), context);
  if (!was_alone || table_.is_alone()) return;
  context.broadcast(self(), broadcast_priority::join, update_content::full);
  context.gossip_now();
  sync_schedule_.on_joined(context);
}

}  // namespace troupe::membership
