#include "membership/swim/member_table.hpp"

#include <utility>

namespace troupe::membership {

namespace {

template <class Value>
Value find_or_default(const std::map<node_id, Value>& values, node_id node) {
  const auto found = values.find(node);
  return found == values.end() ? Value{} : found->second;
}

}  // namespace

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
  tombstones_.add(node, claim_of(*find(node)));
  contacts_.erase(node);
  reports_.erase(node);
  member_array_.erase(node);
}

suspicion_report* member_table::find_report(node_id node) {
  const auto found = reports_.find(node);
  return found == reports_.end() ? nullptr : &found->second;
}

std::vector<node_id> member_table::reported_by(node_id reporter) const {
  std::vector<node_id> subjects;
  for (const auto& [node, report] : reports_)
    if (report.reporter == reporter) subjects.push_back(node);
  return subjects;
}

contact member_table::contact_of(node_id node) const { return find_or_default(contacts_, node); }

void member_table::record_contact(const identity& peer, time_point now) {
  const auto* record = member_array_.find(peer.node);
  if (record != nullptr && record->id == peer) contacts_[peer.node].last_heard = now;
}

update member_table::to_update(const member_record& record, update_content content) const {
  const auto report = find_or_default(reports_, record.id.node);
  const bool has_registration = content == update_content::full && is_live(record.state);
  return {.subject = record.id,
          .incarnation = record.incarnation,
          .state = record.state,
          .mode = record.mode,
          .reporter_health = report.reporter_health,
          .reporter = report.reporter,
          .attributes = record.attributes,
          .registration_version = record.registration_version(),
          .registration = has_registration ? record.registration : nullptr};
}

member member_table::to_member(const member_record& record) const {
  return {.id = record.id,
          .incarnation = record.incarnation,
          .state = record.state,
          .mode = record.mode,
          .name = record.attributes->name,
          .address = record.attributes->address,
          .registration = record.registration ? *record.registration : registration{},
          .state_since = record.state_since,
          .reporter = find_or_default(reports_, record.id.node).reporter,
          .round_trip = contact_of(record.id.node).rtt.smoothed()};
}

}  // namespace troupe::membership
