// Manages the sessions in which this node and a peer reconcile their member lists (push-pull syncs). It
// admits or rejects incoming syncs and builds the replies.
//
// The protocol itself is in sync.hpp. `sync_schedule` decides when to start a sync, and `state_merger`
// applies the updates that a sync delivers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "membership/swim/member_table.hpp"
#include "membership/swim/options.hpp"
#include "membership/swim/sync.hpp"
#include "membership/swim/update_source.hpp"

namespace troupe::membership {

struct swim_context;

class push_pull_sessions {
 public:
  using reply_result = result<std::optional<sync_message>>;

  push_pull_sessions(const options& settings, time_point now);

  /// These functions create the two sides of a state exchange (sync). `begin` creates the initiator's session
  /// and stores its first message in `opening`. `serve` creates the responder's session.
  static sync_session begin(const member_table& table, const options& settings, endpoint peer_address,
                            sync_message& opening, std::uint64_t value_digest);
  static sync_session serve(const member_table& table, const options& settings);
  /// Ends the session of a state exchange (sync), so that it no longer counts toward
  /// `options::max_concurrent_syncs`. Call it once per session, however the session ended. Returns false if
  /// this node initiated the sync and the sync failed or was rejected.
  bool end(sync_session& session);

  /// Accepts a peer's request for a state exchange (sync), and counts it toward the limits on concurrent
  /// syncs. Returns false if this node is too busy or has left the cluster.
  bool admit(sync_session& session, const swim_context& context);
  /// Rejects a peer's request to exchange member lists, with a reply that names other members to try.
  static reply_result reject_as_busy(sync_session& session, const swim_context& context);
  /// Responds to a TCP ping. Returns `not_found` if the ping is for another process or this node has left.
  static reply_result respond_to_ping(sync_session& session, const sync_message& ping,
                                      const swim_context& context);
  /// Ends a state exchange (sync) whose peer turned out to be this node itself, reached through another
  /// address.
  static reply_result finish_self_sync(sync_session& session, const swim_context& context);

  /// Returns which node sent the membership updates in `message`, and whether this node should gossip them
  /// on.
  static update_source source_of(const sync_session& session, const sync_message& message,
                                 const swim_context& context);
  /// Checks whether a peer's `member_update` says that a member is live although this node has declared that
  /// same process dead. If so, returns an update that states the death, and otherwise nullopt. The caller
  /// must send that update to the member, because only the member itself can refute its death.
  static std::optional<update> death_notice_for(const update& member_update, const swim_context& context);
  /// Tells each member in `notices` that this node considers it dead, so that the member can refute the
  /// claim. If there are too many for one state exchange (`session`), notifies a random subset and leaves the
  /// rest to later exchanges.
  static void send_death_notices(sync_session& session, std::vector<update> notices,
                                 const swim_context& context);

  /// Computes the reply to one message of a member list exchange (sync). The caller must first merge the
  /// message's updates into the member table. Afterwards, it must merge `sync_outcome::departed` and then
  /// call `apply_outcome`.
  static sync_outcome build_reply(sync_session& session, const sync_message& message,
                                  const swim_context& context);
  void apply_outcome(sync_session& session, const sync_outcome& outcome, const swim_context& context);

 private:
  bool is_busy(const swim_context& context);

  int active_count_ = 0;  // member list exchanges in progress that peers started
  /// A token bucket that limits the bytes sent in replies. While it is negative, new state exchanges (syncs)
  /// are rejected.
  double bytes_left_;
  time_point last_refill_;
};

}  // namespace troupe::membership
