// Merges incoming membership updates into the member table, like memberlist's `mergeState`.
//
// precedence.hpp decides whether an update is newer than the local state. The merger then updates the table,
// rebroadcasts the update, emits events and refutes suspicions about this node. Follow-up work for other
// components is returned as a `merge_result`.
#pragma once

#include <cstdint>

#include <troupe/ids.hpp>

#include "membership/swim/failure_detector.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/message.hpp"
#include "membership/swim/options.hpp"
#include "membership/swim/update_source.hpp"

namespace troupe::membership {

struct swim_context;

/// Returns true if all required fields of the update are set and within their bounds.
bool is_valid_update(const update& incoming, const swim_context& context);

/// The work that remains for the caller after a membership update has been merged into the member table.
/// Fields that do not apply are empty.
struct merge_result {
  enum class stop_cause : std::uint8_t {
    none,
    superseded,  // another process has this node's name
  };
  /// Set if this node must stop.
  stop_cause stop = stop_cause::none;
  endpoint successor;  // the address of the newer process that took over this node's name
  epoch successor_epoch;
  /// If set, this node must raise its epoch (the number that distinguishes the runs of its process) above
  /// this value.
  epoch conflicting_epoch;
  node_id new_suspect;  // a member that has just become suspect; this node may probe it next
  node_id departed;     // a member that has just died or left
};

class state_merger {
 public:
  /// Merges one membership update into the member table. An invalid update is counted and ignored.
  merge_result merge(const update& incoming, const update_source& source, failure_detector& detector,
                     const swim_context& context);
  /// Merges the news that a member died or left. Used if a state exchange with a peer (sync) reported only
  /// the member's id, version and state instead of a full update.
  merge_result merge_tombstone(const sync_digest& tombstone, const update_source& source,
                               failure_detector& detector, const swim_context& context);

 private:
  struct transition;

  merge_result merge_self(const update& incoming, const swim_context& context);
  void refute(std::uint64_t incarnation, const swim_context& context);
  void merge_unknown(const update& incoming, const update_source& source, const swim_context& context);
  bool reserve_capacity(const update& incoming, const swim_context& context);
  bool should_downgrade_death(const member_record& record, const update& incoming,
                              const update_source& source, const swim_context& context) const;
  merge_result merge_death_as_suspicion(member_record& record, const update& incoming,
                                        const update_source& source, failure_detector& detector,
                                        const swim_context& context);
  merge_result apply_newer(member_record& existing, const update& incoming, const update_source& source,
                           failure_detector& detector, const swim_context& context);
  static void overwrite(member_record& existing, const update& incoming, const swim_context& context);
  static void emit_events(const member_record& record, const update& incoming, const transition& change,
                          const swim_context& context);
  static void merge_registration(member_record& record, const update& incoming, const update_source& source,
                                 const swim_context& context);
  static bool adopt_registration(member_record& record, const update& incoming, const swim_context& context);

  bool warned_full_ = false;  // the warning about `max_members` is logged only once
};

}  // namespace troupe::membership
