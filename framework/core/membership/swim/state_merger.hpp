// Merges incoming membership updates into the member table, like memberlist's `mergeState`.
//
// precedence.hpp decides whether an update is newer than the local state. The merger then updates the table,
// rebroadcasts the update, emits events and refutes suspicions about this node. Follow-up work for other
// components is returned as a `merge_result`.
#pragma once

#include <troupe/ids.hpp>

#include "membership/swim/failure_detector.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/message.hpp"

namespace troupe::membership {

struct swim_context;

/// Returns true if all required fields of the update are set and within their bounds.
bool is_valid_update(const update& incoming, const swim_context& context);

/// The work that remains for the caller after a membership update has been merged into the member table.
/// Fields that do not apply are empty.
struct merge_result {
  endpoint successor;  // the address of the newer process that took over this node's name
  epoch successor_epoch;
  /// If set, this node must raise its epoch (the number that distinguishes the runs of its process) above
  /// this value.
  epoch conflicting_epoch;
  node_id new_suspect;  // a member that has just become suspect; this node may probe it next
  node_id departed;     // a member that has just died or left
};

/// Merges one membership update into the member table. An invalid update is counted and ignored.
merge_result merge_update(const update& incoming, const update_source& source, failure_detector& detector,
                          const swim_context& context);
/// Merges a brief record that a member died or left (a tombstone), which a sync sends instead of an update.
/// If the member is unknown, only the tombstone is stored, so that stale updates cannot add the member later.
merge_result merge_tombstone(const sync_digest& tombstone, const update_source& source,
                             failure_detector& detector, const swim_context& context);

}  // namespace troupe::membership
