#include "membership/swim/member_table.hpp"

#include <utility>

namespace troupe::membership {

sync_digest digest_of(const member_record& record) {
  return {record.id, record.incarnation, record.registration_version(), record.state};
}

member_record& member_table::insert(member_record record, random_source& random) {
  tombstones_.remove(record.id.node);
  auto& inserted = member_array_.insert(std::move(record), random);
  digest_.add(digest_of(inserted));
  return inserted;
}

void member_table::set_local_epoch(epoch new_epoch) {
  modify(self(), [&](member_record& local) { local.id.epoch = new_epoch; });
  self_.epoch = new_epoch;
}

member_record& member_table::set_state(member_record& record, membership::state new_state,
                                       const suspicion_report& report, random_source& random,
                                       time_point now) {
  const auto node = record.id.node;
  const auto old_state = record.state;
  digest_.remove(digest_of(record));
  auto& moved = member_array_.set_state(node, new_state, random);
  digest_.add(digest_of(moved));
  if (old_state != new_state) moved.state_since = now;
  if (node == self_.node) running_ = new_state != state::left;
  reports_.erase(node);
  if (new_state == state::suspect || new_state == state::dead) reports_[node] = report;
  return moved;
}

void member_table::forget(node_id node) {
  const auto& record = *member_array_.find(node);
  tombstones_.add(node, claim_of(record));
  contacts_.erase(node);
  reports_.erase(node);
  member_array_.erase(node);
}

suspicion_report* member_table::find_report(node_id node) {
  const auto found = reports_.find(node);
  return found == reports_.end() ? nullptr : &found->second;
}

const suspicion_report* member_table::find_report(node_id node) const {
  const auto found = reports_.find(node);
  return found == reports_.end() ? nullptr : &found->second;
}

std::vector<node_id> member_table::reported_by(node_id reporter) const {
  std::vector<node_id> subjects;
  for (const auto& [node, report] : reports_)
    if (report.reporter == reporter) subjects.push_back(node);
  return subjects;
}

const contact* member_table::find_contact(node_id node) const {
  const auto found = contacts_.find(node);
  return found == contacts_.end() ? nullptr : &found->second;
}

void member_table::record_contact(const identity& peer, time_point now) {
  const auto* record = member_array_.find(peer.node);
  if (record != nullptr && record->id == peer) contacts_[peer.node].last_heard = now;
}

update member_table::to_update(const member_record& record, update_content content) const {
  update member_update;
  member_update.subject = record.id;
  member_update.incarnation = record.incarnation;
  member_update.state = record.state;
  member_update.mode = record.mode;
  member_update.attributes = record.attributes;
  member_update.registration_version = record.registration_version();
  if (const auto* report = find_report(record.id.node)) {
    member_update.reporter = report->reporter;
    member_update.reporter_health = report->reporter_health;
  }
  if (content == update_content::full) member_update.registration = record.registration;
  return member_update;
}

member member_table::to_member(const member_record& record) const {
  member snapshot;
  snapshot.id = record.id;
  snapshot.incarnation = record.incarnation;
  snapshot.state = record.state;
  snapshot.mode = record.mode;
  snapshot.name = record.attributes->name;
  snapshot.address = record.attributes->address;
  if (record.registration) snapshot.registration = *record.registration;
  snapshot.state_since = record.state_since;
  if (const auto* report = find_report(record.id.node)) snapshot.reporter = report->reporter;
  if (const auto* peer_contact = find_contact(record.id.node))
    snapshot.round_trip = peer_contact->rtt.smoothed();
  return snapshot;
}

}  // namespace troupe::membership
