#include "membership/swim/state_merger.hpp"

#include <algorithm>
#include <string>

#include "membership/swim/precedence.hpp"
#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// The largest valid SWIM incarnation number. The limit keeps the 32-bit counter from wrapping, and takes 68
/// years to reach at one increment per second.
constexpr std::uint64_t max_incarnation = std::uint64_t{1} << 31;
/// Bounds the memory of a suspicion. Once this many have relayed a death early, all senders count as early.
constexpr std::size_t max_early_death_senders = 16;

/// Describes how a gossiped update about a member differs from this node's current record of that member.
struct transition {
  bool is_new_epoch;
  state old_state;       // the member's previous state; `left` if it has restarted
  bool routing_changed;  // the member restarted, or its address or mode (joining, ready or draining) changed
  bool registration_changed = false;

  bool is_newly_suspect(const update& incoming) const {
    return incoming.state == state::suspect && old_state != state::suspect;
  }
  bool is_refutation(const update& incoming) const {
    return incoming.state == state::alive && !is_new_epoch && old_state != state::alive;
  }
  broadcast_priority priority(const member_record& record, const update& incoming) const {
    if (is_refutation(incoming)) return broadcast_priority::refutation;
    if (incoming.state != state::alive) return broadcast_priority::failure;
    if (is_new_epoch || routing_changed || record.registration_version() == 0)
      return broadcast_priority::join;
    return registration_changed ? broadcast_priority::registration : broadcast_priority::incarnation;
  }
};

/// The steps of merging one update.
struct update_merger {
  const update& incoming;
  const update_source& source;
  failure_detector& detector;
  const swim_context& context;

  merge_result merge() {
    if (!is_valid_update(incoming, context)) {
      ++context.stats.ignored_updates;
      return {};
    }
    if (incoming.subject.node == context.table.self_id()) return merge_self();
    auto* const record = context.table.find(incoming.subject.node);
    if (record == nullptr) {
      merge_unknown();
      return {};
    }
    if (should_downgrade_death(*record)) return merge_death_as_suspicion(*record);
    const auto incoming_claim = claim_of(incoming);
    const auto current_claim = claim_of(*record);
    if (supersedes(incoming_claim, current_claim)) {
      if (incoming.state == state::suspect && incoming.subject.epoch == record->id.epoch &&
          source.transport == channel::packet && !detector.admit_report(incoming.reporter, context.now)) {
        ++context.stats.suspicions_rate_limited;
        return {};
      }
      return apply_newer(*record);
    }
    if (incoming_claim == current_claim && record->state == state::suspect)
      detector.confirm(*record, {incoming.reporter, incoming.reporter_health}, source.propagation, context);
    merge_registration(*record);
    return {};
  }

  // --- Updates about this node ---------------------------------------------------------------------

  merge_result merge_self() {
    const auto& local = context.table.self();
    if (incoming.subject.epoch > local.id.epoch) {
      // The update names this node but has a higher epoch (process start time). If the process that it
      // describes is live at another address, that process has taken over this node's name. Otherwise the
      // update describes an earlier run of this node.
      const bool was_this_node =
          !is_live(incoming.state) || incoming.attributes->address == local.attributes->address;
      if (was_this_node) return {.conflicting_epoch = incoming.subject.epoch};
      return {.successor = incoming.attributes->address, .successor_epoch = incoming.subject.epoch};
    }
    if (incoming.subject.epoch < local.id.epoch) {
      if (!context.gossip.broadcasts().contains(local.id.node))
        context.broadcast(local, broadcast_priority::refutation, update_content::full);
      return {};
    }
    // The update wrongly states that this node has left. `left` cannot be refuted, so this node must switch
    // to a later start timestamp (epoch), as if it had restarted. The same applies to versions that this node
    // has not issued, and that it could not exceed for long.
    if (incoming.state == state::left || incoming.incarnation > max_incarnation / 2 ||
        incoming.registration_version > local.registration_version())
      return {.conflicting_epoch = local.id.epoch};
    const bool is_reported_failed =
        incoming.state != state::alive && incoming.incarnation >= local.incarnation;
    if (is_reported_failed) context.health.adjust(+1);
    if (is_reported_failed || incoming.incarnation > local.incarnation) refute(incoming.incarnation);
    return {};
  }

  void refute(std::uint64_t incarnation) {
    ++context.stats.refutations;
    auto& local = context.table.self();
    context.table.modify(local, [&](member_record& edited) {
      edited.incarnation = static_cast<std::uint32_t>(incarnation + 1);
    });
    context.emit_event(event_kind::refuted, local);
    context.broadcast(local, broadcast_priority::refutation);
    context.gossip_now();
  }

  // --- Updates about unknown members ---------------------------------------------------------------

  void merge_unknown() {
    const auto node = incoming.subject.node;
    if (context.table.forgotten().is_stale(node, claim_of(incoming))) return;
    // Do not add an unknown member that is reported as suspect, because it may have died so long ago that
    // this node no longer has a record of its death. If the member is alive, it will refute the suspicion,
    // and that update will add it.
    if (incoming.state == state::suspect) return;
    if (!is_live(incoming.state)) {
      // The unknown member is dead or has left, so keep only a tombstone. Adding it to the table would
      // restart its retention time, and nodes would pass departed members around forever.
      context.table.forgotten().add(node, claim_of(incoming));
      return;
    }
    if (!reserve_capacity()) return;
    auto& record = context.table.insert({.id = incoming.subject,
                                         .attributes = incoming.attributes,
                                         .state_since = context.now,
                                         .incarnation = static_cast<std::uint32_t>(incoming.incarnation),
                                         .mode = incoming.mode},
                                        context.random);
    adopt_registration(record);
    context.emit_event(event_kind::joined, record);
    rebroadcast(record, broadcast_priority::join, update_content::full);
    if (lacks_registration(record)) context.syncs.request(source.sender_address, context);
  }

  bool reserve_capacity() {
    const auto& members = context.table.members();
    if (members.size() >= context.settings.max_members && !members.departed().empty())
      context.forget(std::ranges::min_element(members.departed(), {}, &member_record::state_since)->id.node);
    if (members.size() < context.settings.max_members) return true;
    if (++context.stats.dropped_members == 1)
      context.log_warning(
          "ignoring node '" + incoming.attributes->name + "' and further new nodes: the limit of " +
          std::to_string(context.settings.max_members) + " members is reached; raise membership.max_members");
    return false;
  }

  // --- Deaths --------------------------------------------------------------------------------------

  /// Returns true if a report that a member is dead should only be treated as a suspicion: it is early, it
  /// arrived in a full state exchange (sync), which may carry stale state, or its reporter is unhealthy.
  bool should_downgrade_death(const member_record& record) const {
    if (incoming.state != state::dead || incoming.subject != record.id || !is_live(record.state))
      return false;
    const suspicion_report report{incoming.reporter, incoming.reporter_health};
    return is_early_death(record) || source.transport == channel::stream ||
           failure_detector::trust_of(report, context.settings) == reporter_trust::untrusted;
  }

  /// Returns true if the sender first relayed this death before the live member had had the minimum suspicion
  /// timeout to refute. If such reports counted, the sides of a healed partition would declare each other
  /// dead.
  bool is_early_death(const member_record& record) const {
    if (record.state == state::alive || incoming.incarnation > record.incarnation) return true;
    const auto& senders = detector.suspicions().find(record.id.node)->early_death_senders;
    return context.now - record.state_since < context.suspicion_timeouts().min_timeout ||
           senders.contains(source.sender.node) || senders.size() == max_early_death_senders;
  }

  merge_result merge_death_as_suspicion(member_record& record) {
    const bool was_alive = record.state == state::alive;
    const bool is_early = incoming.incarnation >= record.incarnation && is_early_death(record);
    update downgraded = incoming;
    downgraded.state = state::suspect;
    if (!downgraded.reporter) downgraded.reporter = source.sender.node;
    // Declaring a member dead takes two reporters. If the report came in a full state exchange (sync), count
    // the peer that sent it as one of them, but do not shorten the timeout, because it may only relay the
    // report.
    if (source.transport == channel::stream && !was_alive && incoming.incarnation == record.incarnation)
      detector.suspicions().modify(record.id.node, [&](suspicion& entry) {
        entry.confirm(source.sender.node, reporter_trust::untrusted, context.now);
      });
    const auto follow_up = merge_update(downgraded, source, detector, context);
    detector.suspicions().modify(incoming.subject.node, [&](suspicion& entry) {
      if (is_early && entry.early_death_senders.size() < max_early_death_senders)
        entry.early_death_senders.insert(source.sender.node);
    });
    return follow_up;
  }

  // --- Updates about known members -----------------------------------------------------------------

  merge_result apply_newer(member_record& existing) {
    const auto node = existing.id.node;
    const bool is_new_epoch = incoming.subject.epoch != existing.id.epoch;
    const bool was_live = is_live(existing.state);
    const bool routing_changed = is_new_epoch || existing.mode != incoming.mode ||
                                 existing.attributes->address != incoming.attributes->address;
    transition change{.is_new_epoch = is_new_epoch,
                      .old_state = is_new_epoch ? state::left : existing.state,
                      .routing_changed = routing_changed};
    if (is_new_epoch) context.table.forget_contact(existing.id.node);
    context.table.modify(existing, [&](member_record& edited) {
      if (is_new_epoch) edited.registration.reset();
      if (incoming.state == state::suspect)
        edited.state_since = context.now;  // even if it was suspect before
      edited.id = incoming.subject;
      edited.incarnation = static_cast<std::uint32_t>(incoming.incarnation);
      edited.mode = incoming.mode;
      edited.attributes = incoming.attributes;
    });
    auto& record =
        detector.set_state(existing, incoming.state, {incoming.reporter, incoming.reporter_health}, context);
    change.registration_changed = is_live(incoming.state) && adopt_registration(record);

    merge_result follow_up;
    rebroadcast(
        record, change.priority(record, incoming),
        is_new_epoch || change.registration_changed ? update_content::full : update_content::version_only);
    emit_events(record, change);
    if (change.is_newly_suspect(incoming) && source.transport == channel::packet)
      follow_up.new_suspect = node;
    if (was_live && !is_live(incoming.state)) follow_up.departed = node;

    // If a member that this node considered dead contacts it to refute the death, a partition has healed.
    // Exchange member lists with that member, to learn about the others on its side of the partition.
    const bool partition_healed = change.is_refutation(incoming) && change.old_state == state::dead &&
                                  source.sender == incoming.subject;
    if (partition_healed || lacks_registration(record)) context.syncs.request(source.sender_address, context);
    return follow_up;
  }

  void emit_events(const member_record& record, const transition& change) {
    if (change.is_new_epoch && is_live(incoming.state)) context.emit_event(event_kind::joined, record);
    if (change.is_newly_suspect(incoming)) context.emit_event(event_kind::suspected, record);
    if (incoming.state == state::dead) context.emit_event(event_kind::died, record);
    if (incoming.state == state::left) context.emit_event(event_kind::left, record);
    if (change.is_refutation(incoming)) context.emit_event(event_kind::refuted, record);
    if (!change.is_new_epoch && change.old_state == incoming.state &&
        (change.routing_changed || change.registration_changed))
      context.emit_event(event_kind::changed, record);
  }

  // --- Registrations -------------------------------------------------------------------------------

  void merge_registration(member_record& record) {
    if (incoming.subject != record.id || !is_live(record.state) || !is_live(incoming.state)) return;
    if (adopt_registration(record)) {
      context.emit_event(event_kind::changed, record);
      rebroadcast(record, broadcast_priority::registration, update_content::full);
    } else if (lacks_registration(record)) {
      context.syncs.request(source.sender_address, context);
    }
  }

  bool adopt_registration(member_record& record) {
    if (!incoming.registration || incoming.registration->version <= record.registration_version())
      return false;
    context.table.modify(record, [&](member_record& edited) { edited.registration = incoming.registration; });
    return true;
  }

  bool lacks_registration(const member_record& record) const {
    return is_live(incoming.state) && record.registration_version() < incoming.registration_version;
  }

  void rebroadcast(const member_record& record, broadcast_priority priority, update_content content) const {
    if (source.propagation == propagation_mode::rebroadcast) context.broadcast(record, priority, content);
  }
};

}  // namespace

bool is_valid_update(const update& incoming, const swim_context& context) {
  return incoming.subject.node && incoming.subject.epoch && incoming.subject.epoch <= context.max_epoch &&
         incoming.incarnation <= max_incarnation && incoming.attributes &&
         is_within_limits(*incoming.attributes) &&
         (!incoming.registration ||
          (is_within_limits(*incoming.registration) &&
           size_bound(*incoming.registration) <= context.settings.max_registration_bytes));
}

merge_result merge_update(const update& incoming, const update_source& source, failure_detector& detector,
                          const swim_context& context) {
  return update_merger{incoming, source, detector, context}.merge();
}

merge_result merge_tombstone(const sync_digest& tombstone, const update_source& source,
                             failure_detector& detector, const swim_context& context) {
  const auto* record = context.table.find(tombstone.subject.node);
  if (!record) {
    if (tombstone.subject.epoch <= context.max_epoch)
      context.table.forgotten().add(tombstone.subject.node, claim_of(tombstone));
    return {};
  }
  // Ignore a reported death at a different SWIM incarnation number. Applying it would need the member's mode
  // and attributes at that incarnation, which the short notice (tombstone) lacks. A later state exchange
  // delivers the full update.
  if (tombstone.state == state::dead && tombstone.subject.epoch == record->id.epoch &&
      tombstone.incarnation != record->incarnation)
    return {};
  auto incoming = context.table.to_update(*record);
  incoming.subject = tombstone.subject;
  incoming.incarnation = tombstone.incarnation;
  incoming.state = tombstone.state;
  incoming.reporter = tombstone.state == state::dead ? source.sender.node : node_id{};
  return merge_update(incoming, source, detector, context);
}

}  // namespace troupe::membership
