#include "membership/swim/failure_detector.hpp"

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// A member that did not respond to a partition check is assumed to be down only while this node can reach
/// others. The finding is discarded if no probe has succeeded for this many probe intervals.
constexpr int verification_lifetime_periods = 3;

suspicion_report own_report(const swim_context& context) {
  return {context.table.self_id(), context.health.wire_value()};
}

}  // namespace

reporter_trust failure_detector::trust_of(const suspicion_report& report, const options& settings) {
  return report.reporter_health <= settings.max_reporter_health_multiplier ? reporter_trust::trusted
                                                                           : reporter_trust::untrusted;
}

bool failure_detector::has_many_suspects(const swim_context& context) const {
  return partition_check::is_needed(suspicions_.size(), context.table.live_count());
}

member_record& failure_detector::set_state(member_record& subject, state new_state,
                                           const suspicion_report& report, const swim_context& context) {
  const auto node = subject.id.node;
  if (subject.state == state::suspect && new_state == state::alive) last_refutation_ = context.now;
  auto& record = context.table.set_state(subject, new_state, report, context.random, context.now);
  suspicions_.remove(node);
  if (new_state == state::suspect)
    suspicions_.add(node, suspicion(report.reporter, trust_of(report, context.settings),
                                    context.suspicion_timeouts(), context.now));
  if (!is_live(new_state)) context.probes.forget(node);
  return record;
}

// --- Raising suspicions ----------------------------------------------------------------------------

void failure_detector::suspect(member_record& subject, const isolation& isolation_state,
                               const swim_context& context) {
  if (isolation_state.is_isolated() &&
      context.now - isolation_state.since() < context.suspicion_timeouts().max_timeout)
    return;
  if (subject.state == state::suspect)
    return confirm(subject, own_report(context), propagation_mode::rebroadcast, context);
  if (subject.state != state::alive) return;
  context.broadcast(raise_suspicion(subject, context), broadcast_priority::failure);
  context.gossip_now();
}

member_record& failure_detector::raise_suspicion(member_record& subject, const swim_context& context) {
  ++context.stats.suspicions;
  auto& record = set_state(subject, state::suspect, own_report(context), context);
  context.emit_event(event_kind::suspected, record);
  return record;
}

void failure_detector::confirm(member_record& record, const suspicion_report& report,
                               propagation_mode propagation, const swim_context& context) {
  const auto node = record.id.node;
  TROUPE_INVARIANT(suspicions_.find(node) != nullptr);
  if (!report.reporter) return;
  const auto trust = trust_of(report, context.settings);
  if (trust == reporter_trust::untrusted) ++context.stats.suspicions_untrusted;
  const bool had_single_reporter = suspicions_.find(node)->has_single_reporter();
  bool shortened = false;
  suspicions_.modify(
      node, [&](suspicion& entry) { shortened = entry.confirm(report.reporter, trust, context.now); });
  // Gossip the report if it shortened the suspicion timeout or comes from the second member to suspect
  // `node`. The second report counts even if that member is unhealthy, because declaring a member dead takes
  // two reports.
  const bool is_second_reporter =
      had_single_reporter && needs_second_reporter(context) && !suspicions_.find(node)->has_single_reporter();
  if (!shortened && !is_second_reporter) return;
  *context.table.find_report(node) = report;
  if (propagation == propagation_mode::rebroadcast) context.broadcast(record, broadcast_priority::failure);
}

/// The new suspicions are not broadcast: other members run their own checks, and the reports could exceed
/// `options::max_suspicions_per_reporter`. Each suspect is still notified before it is declared dead.
void failure_detector::mark_unresponsive(const std::vector<identity>& unresponsive,
                                         const swim_context& context) {
  for (const auto peer : unresponsive) {
    auto* const record = context.table.find(peer.node);
    if (record == nullptr || record->id != peer || !is_live(record->state)) continue;
    if (record->state == state::alive) raise_suspicion(*record, context);
    suspicions_.set_verified(peer.node, true);
  }
}

void failure_detector::retract_own_suspicions(const swim_context& context) {
  for (const auto node : suspicions_.reported_only_by(context.table.self_id())) {
    context.gossip.broadcasts().remove(node);
    context.emit_event(event_kind::refuted, set_state(*context.table.find(node), state::alive, {}, context));
  }
}

// --- Declaring members dead ------------------------------------------------------------------------

/// Returns true if two members must suspect a member before it is declared dead. Very small clusters are
/// exempt, because they may have no second member to report it.
bool failure_detector::needs_second_reporter(const swim_context& context) {
  return context.settings.isolation_percent > 0 && context.table.live_count() > probe_history::min_targets;
}

/// Returns true if there is enough evidence to declare the suspect dead. If this node seems to be cut off
/// from the network (isolated), another member must have reported the suspect since the isolation began,
/// unless the isolation has lasted for `options::reconnect_timeout`.
bool failure_detector::can_declare_dead(const suspicion& suspicion_state, const isolation& isolation_state,
                                        const swim_context& context) {
  if (isolation_state.is_isolated())
    return suspicion_state.last_report_time(context.table.self_id()) >= isolation_state.since() ||
           context.now - isolation_state.since() >= context.settings.reconnect_timeout;
  // Many members probe the suspect, so if only one reports it, the likely cause is packet loss, or that the
  // suspect's message that it is alive was lost. Accept a single report only after notifying the suspect
  // repeatedly for the maximum suspicion timeout, and only if this node has reached some peer since the
  // suspicion started.
  const bool rechecks_exhausted = suspicion_state.recheck_count() * context.settings.probe_interval >=
                                      context.suspicion_timeouts().max_timeout &&
                                  context.probes.has_reached_since(suspicion_state.started());
  return !(needs_second_reporter(context) && suspicion_state.has_single_reporter() &&
           !suspicion_state.is_verified() && !rechecks_exhausted) &&
         !context.probes.is_cut_off_since(suspicion_state.started(), context.settings.isolation_percent);
}

/// Notifies the suspect again that it is suspected, because it may have missed the original broadcast. Also
/// requests a full state exchange with a random member, which may already know that the suspect is dead or
/// has refuted the suspicion.
void failure_detector::recheck_suspect(const member_record& suspect, const swim_context& context) {
  suspicions_.modify(suspect.id.node, [](suspicion& entry) { entry.record_recheck(); });
  context.notify_subject(context.table.to_update(suspect), piggyback::none);
  for (const auto peer : context.pick_live(1, suspect.id.node))
    context.syncs.request(context.table.find(peer)->attributes->address, context);
}

void failure_detector::declare_dead(member_record& subject, const swim_context& context) {
  ++context.stats.deaths;
  const auto& record = set_state(subject, state::dead, own_report(context), context);
  context.emit_event(event_kind::died, record);
  context.broadcast(record, broadcast_priority::failure);
  context.notify_subject(context.table.to_update(record), piggyback::none);
}

/// Many suspects may need a notification after a partition check. `recheck_count` counts those notifications
/// during one `tick`, to limit their rate.
failure_detector::expiry_action failure_detector::decide_on_expiry(node_id node, std::size_t& recheck_count,
                                                                   const isolation& isolation_state,
                                                                   const swim_context& context) {
  // A member that was heard from within the last probe interval is alive. Wait for it to refute the
  // suspicion.
  if (context.table.contact_of(node).last_heard > context.now - context.settings.probe_interval)
    return expiry_action::wait;
  if (suspicions_.is_verified(node)) {
    if (!context.probes.has_reached_since(context.now -
                                          verification_lifetime_periods * context.settings.probe_interval)) {
      suspicions_.set_verified(node, false);
    } else if (suspicions_.find(node)->recheck_count() == 0) {
      // The suspicion may never have been broadcast, so notify the suspect before declaring it dead. There
      // may be many such suspects, so send at most one batch of pings per gossip interval on average.
      const auto periods =
          static_cast<std::size_t>(1 + context.settings.probe_interval / context.settings.gossip_interval);
      return ++recheck_count <= ping_batch_size(context) * periods ? expiry_action::recheck
                                                                   : expiry_action::wait;
    }
  }
  const auto& expired = *suspicions_.find(node);
  if (can_declare_dead(expired, isolation_state, context)) {
    const bool is_in_doubt = last_refutation_ > expired.started() && expired.recheck_count() == 0;
    return is_in_doubt ? expiry_action::recheck : expiry_action::declare_dead;
  }
  ++context.stats.deferred_deaths;
  return isolation_state.is_isolated() ? expiry_action::wait : expiry_action::recheck;
}

std::vector<node_id> failure_detector::tick(const isolation& isolation_state, const swim_context& context) {
  std::vector<node_id> declared_dead;
  if (next_deadline(context.settings) > context.now) return declared_dead;
  std::size_t recheck_count = 0;
  for (const auto node : suspicions_.expired(context.now)) {
    const auto extension = context.now - suspicions_.find(node)->deadline() + context.settings.probe_interval;
    const auto action = decide_on_expiry(node, recheck_count, isolation_state, context);
    if (action == expiry_action::declare_dead) {
      declare_dead(*context.table.find(node), context);
      declared_dead.push_back(node);
      continue;
    }
    suspicions_.modify(node, [&](suspicion& entry) { entry.postpone(extension); });
    if (action == expiry_action::recheck) recheck_suspect(*context.table.find(node), context);
  }
  if (!declared_dead.empty()) context.gossip_now();
  return declared_dead;
}

}  // namespace troupe::membership
