// Manages the sessions in which this node and a peer reconcile their member lists (push-pull syncs). It
// limits incoming syncs, and notifies the members whose death a sync disputes.
//
// The protocol itself is in sync.hpp. `sync_schedule` decides when to start a sync, and `merge_update`
// applies the updates that a sync delivers.
#pragma once

#include <optional>
#include <vector>

#include <troupe/time.hpp>

#include "membership/swim/options.hpp"
#include "membership/swim/sync.hpp"

namespace troupe::membership {

struct swim_context;

class push_pull_sessions {
 public:
  push_pull_sessions(const options& settings, time_point now);

  /// Call it once per session, however the session ended. Returns false if this node initiated the sync and
  /// the sync failed or was rejected.
  bool end(sync_session& session);

  /// Counts a peer's sync toward `options::max_concurrent_syncs` until `end`. Returns false instead if this
  /// node is too busy or has left the cluster.
  bool admit(sync_session& session, const swim_context& context);

  /// Returns which node sent the membership updates in `message`, and whether this node should gossip them
  /// on.
  static update_source source_of(const sync_session& session, const sync_message& message,
                                 const swim_context& context);
  /// Checks whether a peer's `member_update` states that a member is live although this node has declared
  /// that same process dead. If so, returns an update that states the death, and otherwise nullopt. The
  /// caller must send that update to the member, because only the member itself can refute its death.
  static std::optional<update> death_notice_for(const update& member_update, const swim_context& context);
  /// Notifies each member in `notices` that this node considers it dead, so that it can refute the claim. If
  /// there are too many for one `session`, notifies a random subset and leaves the rest to later syncs.
  static void send_death_notices(sync_session& session, std::vector<update> notices,
                                 const swim_context& context);

  /// Sends the death notices that follow from `sync_session::respond`, and counts the bytes of the reply.
  void apply_outcome(sync_session& session, const sync_outcome& outcome, const swim_context& context);

 private:
  bool is_busy(const swim_context& context);

  int active_count_ = 0;  // member list exchanges in progress that peers started
  /// A token bucket that limits the bytes sent in replies. While it is negative, new syncs are rejected.
  double bytes_left_;
  time_point last_refill_;
};

}  // namespace troupe::membership
