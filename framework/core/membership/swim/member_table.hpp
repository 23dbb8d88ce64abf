// The membership table: everything that this node knows about the cluster's members.
//
// The compact records are in a `member_array`. Suspicion reports, round-trip times and tombstones are kept in
// separate maps. The table combines them into an `update` for the wire or a `member` for local use. All
// changes go through the table, so it also maintains the `view_digest`, a hash of the member list that nodes
// compare to detect differences.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "membership/swim/member.hpp"
#include "membership/swim/member_array.hpp"
#include "membership/swim/message.hpp"
#include "membership/swim/round_trip.hpp"
#include "membership/swim/tombstones.hpp"
#include "membership/swim/view_digest.hpp"

namespace troupe::membership {

/// Identifies the member that reported another as suspect or dead, and its local health score at the time.
struct suspicion_report {
  node_id reporter{};
  std::uint8_t reporter_health = 0;
};

/// Local measurements of a peer, which are never gossiped.
struct contact {
  round_trip rtt;
  time_point last_heard = time_point::min();
};

/// Selects whether an update about a member includes the member's services and zone (its `registration`), or
/// only the version number of that data.
enum class update_content : std::uint8_t { full, version_only };

sync_digest digest_of(const member_record& record);

class member_table {
 public:
  /// `self` identifies this node. REQUIRES: the first record inserted is this node's.
  member_table(const identity& self, std::size_t max_tombstones) : self_(self), tombstones_(max_tombstones) {}

  const identity& self_identity() const { return self_; }
  node_id self_id() const { return self_.node; }
  const member_record& self() const { return *member_array_.find(self_.node); }
  member_record& self() { return *member_array_.find(self_.node); }
  /// Returns true until this node leaves.
  bool is_running() const { return running_; }
  /// Returns true if no other member is live.
  bool is_alone() const { return member_array_.live_count() <= 1; }

  const member_array& members() const { return member_array_; }
  std::size_t live_count() const { return member_array_.live_count(); }
  /// Returns null if `node` is unknown. Any non-const call invalidates the pointer.
  const member_record* find(node_id node) const { return member_array_.find(node); }
  member_record* find(node_id node) { return member_array_.find(node); }
  /// Returns the next member to probe, or null if this node is alone.
  const member_record* next_probe_target(random_source& random) {
    return member_array_.next_probe_target(self_.node, random);
  }

  void set_local_epoch(epoch new_epoch);

  /// Adds a member and removes its tombstone, if any. REQUIRES: the member is not in the table.
  member_record& insert(member_record record, random_source& random);
  /// Calls `edit(record)` and keeps the digest up to date. Use `set_state` to change the state.
  void modify(member_record& record, auto&& edit) {
    digest_.remove(digest_of(record));
    edit(record);
    digest_.add(digest_of(record));
  }
  /// Sets the member's state, and stores `report` if the new state is `suspect` or `dead`. The record may
  /// move in memory, so use the returned reference afterward.
  member_record& set_state(member_record& record, state new_state, const suspicion_report& report,
                           random_source& random, time_point now);
  /// Replaces a member with a tombstone. REQUIRES: the member is in the table and is not live.
  void forget(node_id node);

  /// Returns the record of who reported `node` as suspect or dead, or null if `node` is in neither state.
  suspicion_report* find_report(node_id node);
  /// Returns the members that this table lists as suspect or dead because of a report from `reporter`.
  std::vector<node_id> reported_by(node_id reporter) const;

  /// Returns the round-trip time and last contact time of `node`, which are unset if this node has never
  /// heard from it. The entries (about 70 bytes each) are kept for all members, because `troupe members
  /// --rtt` shows them and because the next probe of a peer needs its round-trip time.
  contact contact_of(node_id node) const;
  contact& get_or_add_contact(node_id node) { return contacts_[node]; }
  void forget_contact(node_id node) { contacts_.erase(node); }
  /// Records evidence that `peer` is alive. Does nothing if the node is unknown, or if `peer` refers to a
  /// different run (epoch) of the node's process than the table does.
  void record_contact(const identity& peer, time_point now);

  /// Returns the tombstones of the members that were removed from the table.
  tombstones& forgotten() { return tombstones_; }
  const tombstones& forgotten() const { return tombstones_; }
  const view_digest& digest() const { return digest_; }

  /// Builds the membership update that describes `record` to other nodes. Only a live member's update can
  /// be `full`.
  update to_update(const member_record& record, update_content content = update_content::version_only) const;
  /// Builds the complete snapshot of `record` for local use.
  member to_member(const member_record& record) const;

 private:
  identity self_;
  bool running_ = true;
  member_array member_array_;
  view_digest digest_;  // hash of the live members; sent in pings and acks
  std::map<node_id, suspicion_report> reports_;
  std::map<node_id, contact> contacts_;
  tombstones tombstones_;
};

}  // namespace troupe::membership
