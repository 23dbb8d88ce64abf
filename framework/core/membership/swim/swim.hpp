// The membership protocol: SWIM with the Lifeguard extensions, plus service registrations and one
// replicated value.
//
// `swim` is a sans-IO state machine and is not thread-safe. The caller passes in packets, sync messages and
// the current time, and receives the packets to send, the connections to open and the events in an `actions`
// object. The class is deterministic for a given seed and input, so the simulator runs the same code as a
// real node.
//
// `swim` itself only coordinates these components:
//
//   member list        member_table (member_array, tombstones), seeds
//   failure detection  prober, indirect_probes, failure_detector (open_suspicions)
//   self-diagnosis     probe_history, isolation (partition_check), local_health
//   dissemination      state_merger, gossiper (dissemination), sync_schedule, push_pull_sessions
//   events             event_batch
//   shutdown           graceful_leave
//
// Components access shared state through a `swim_context` and return their results to `swim`, which passes
// them on. See framework/docs/concepts/membership.md for an overview.
//
// Sources: Das, Gupta, Motivala, "SWIM" (DSN 2002); Dadgar, Phillips, Currey, "Lifeguard" (DSN 2018).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "membership/swim/actions.hpp"
#include "membership/swim/event_batch.hpp"
#include "membership/swim/failure_detector.hpp"
#include "membership/swim/gossiper.hpp"
#include "membership/swim/graceful_leave.hpp"
#include "membership/swim/indirect_probes.hpp"
#include "membership/swim/isolation.hpp"
#include "membership/swim/local_health.hpp"
#include "membership/swim/member.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/message.hpp"
#include "membership/swim/options.hpp"
#include "membership/swim/probe_history.hpp"
#include "membership/swim/prober.hpp"
#include "membership/swim/push_pull_sessions.hpp"
#include "membership/swim/replicated_value.hpp"
#include "membership/swim/seeds.hpp"
#include "membership/swim/state_merger.hpp"
#include "membership/swim/swim_context.hpp"
#include "membership/swim/sync.hpp"
#include "membership/swim/sync_schedule.hpp"

namespace troupe::membership {

using sync_reply = result<std::optional<sync_message>>;

class swim {
 public:
  /// Creates a cluster whose only member is this node, in mode `joining`. `address` is the address that other
  /// members connect to, and `seed` seeds the random number generator.
  /// REQUIRES: `settings` and `name` are valid, and `self` has a node id and a start timestamp (epoch).
  swim(const options& settings, identity self, std::string name, endpoint address, std::uint64_t seed,
       time_point now, std::shared_ptr<replicated_value> value = std::make_shared<replicated_value>());

  /// Ensures that this node's epoch (its start timestamp) is above `previous`, the epoch of an earlier run
  /// whose clock may have been ahead. Otherwise peers would take this run for the older one. Call it before
  /// `join`.
  void advance_epoch_past(epoch previous, time_point now, actions& out);

  /// Makes this node verify a report that a newer process has taken its name, instead of stopping at once.
  /// The node requests a TCP ping of that process, which the caller must authenticate with a certificate.
  void verify_successors() { verifies_successors_ = true; }
  /// Reports the result of a TCP ping of a process with this node's name. If it is the reported successor,
  /// this node stops if the process has responded, and otherwise refutes the report with a higher epoch.
  void on_successor_pinged(identity successor, bool has_responded, time_point now, actions& out);

  /// Joins the cluster by syncing with every seed node, and retries every `options::join_retry_interval`
  /// (with jitter) until one responds. If `seeds` contains this node's own address, the node counts as joined
  /// at once. The addresses are kept for reconnecting after a partition.
  ///
  /// Calling it again, for example after DNS changes, replaces the addresses. The new ones are contacted
  /// immediately only if this node still has no live peers.
  void join(std::vector<endpoint> seeds, time_point now, actions& out);

  /// Handles a UDP packet. Invalid packets and pings for another node are counted and ignored. A node
  /// learns its first peers only from a sync, so that it has the replicated value before it lists any of
  /// them.
  void receive(const packet& incoming, endpoint from, time_point now, actions& out);

  /// Runs all timers that are due at `now`. Call it at `next_deadline()`; calling it earlier is harmless. Any
  /// non-const call may change `next_deadline()`. Deliver received packets first, because an unread ack looks
  /// like packet loss.
  void tick(time_point now, actions& out);
  time_point next_deadline() const;

  /// `begin_sync` creates the initiator's side of a member list exchange (push-pull sync) and stores its
  /// first message in `opening`. `serve_sync` creates the responder's side. See sync.hpp for how to drive a
  /// session.
  sync_session begin_sync(endpoint peer_address, sync_message& opening) const;
  sync_session serve_sync() const;
  /// Handles one message of a state exchange with a peer (sync), and returns the reply to send, if any.
  /// Returns an error, which ends the session, if the message is invalid or this node has left the cluster.
  sync_reply receive_sync(sync_session& session, const sync_message& message, time_point now, actions& out);
  /// Returns the TCP ping that must succeed before `message` is passed to `receive_sync`, if any. That is the
  /// case if the message opens a sync with which a new process joins. If the ping fails, respond with
  /// `sync_kind::unreachable` instead, so that no member ever lists an address that cannot be dialed.
  std::optional<actions::tcp_ping> address_check_for(const sync_message& message) const;
  /// Declines a sync that a peer has opened, and returns the response, which names other members to try.
  sync_message reject_as_busy(sync_session& session, time_point now, actions& out);
  /// Ends a push-pull state exchange (sync). Must be called once for each session, even one that failed.
  void end_sync(sync_session& session);
  /// Reports that a full state exchange (sync) that this class requested has failed, because the peer was
  /// unreachable or did not respond.
  void sync_failed() { sync_schedule_.on_sync_failed(); }
  /// Returns the message for a TCP ping. The target responds with `sync_kind::pong`.
  sync_message make_tcp_ping(identity target) const;

  /// `publish` changes this node's advertised services and zone, and `set_mode` changes its mode. Both
  /// broadcast the change immediately, and do nothing if the value is unchanged. If the services or the zone
  /// are invalid or too large, `publish` rejects them with a warning in `out`.
  void publish(std::vector<service_entry> services, std::string zone, time_point now, actions& out);
  /// Replaces the whole registration, except for its `version`, which this class assigns.
  void publish(registration updated, time_point now, actions& out);
  registration own_registration() const {
    return self().registration ? *self().registration : registration{};
  }
  void set_mode(mode new_mode, time_point now, actions& out);

  /// Merges a peer's entries into the replicated value, and pushes any change to other members.
  void merge_value(const std::vector<std::string>& entries, time_point now, actions& out);
  /// Pushes the replicated value to other members. Call it after this node has changed the value.
  void share_value(time_point now, actions& out);
  const replicated_value& value() const { return *value_; }

  /// Leaves the cluster permanently. The announcement is repeated until `options::leave_fanout` peers have
  /// acknowledged it or `graceful_leave::leave_timeout` has elapsed. If no peer is known to have the
  /// change from `share_value`, this node first waits up to 1 s for a sync that delivers it.
  void leave(time_point now, actions& out);
  /// Returns true once this node has left and awaits no more acknowledgements.
  bool is_leave_done() const { return !table_.is_running() && leave_.is_done(); }

  /// Records outside evidence that `peer` is alive, such as an RPC response. A probe of the peer that is in
  /// progress will not fail.
  void record_contact(identity peer, time_point now) { table_.record_contact(peer, now); }
  /// Reports that `peer` responded to the TCP ping that is sent when a UDP ping times out. The liveness probe
  /// of `peer` succeeds, but the UDP ping counts as a lost packet.
  void on_tcp_ping_ack(identity peer, time_point now, actions& out);

  /// Returns true if a seed node has responded or none is configured, unless there is an `address_error`.
  bool has_joined() const { return seeds_.has_joined(); }
  /// Returns the error while this node cannot join because members cannot connect to its address.
  const std::optional<error>& address_error() const { return seeds_.address_error(); }
  /// Returns Lifeguard's local health score, from 0 (healthy) to `options::max_local_health_multiplier`.
  int local_health() const { return health_.value(); }
  /// Returns true while this node suspects its own network because most of its probes fail (see
  /// isolation.hpp).
  bool is_isolated() const { return isolation_.is_isolated(); }
  const member_record& self() const { return table_.self(); }
  /// Returns all members without copying, including this node and dead or left members that have not been
  /// removed yet.
  const member_array& members() const { return table_.members(); }
  /// Returns a snapshot of a member, or `std::nullopt` if it is unknown.
  std::optional<member> find(node_id node) const;
  /// Returns the update that describes a member, or `std::nullopt` if it is unknown. The update includes the
  /// registration if the member is live.
  std::optional<update> update_of(node_id node) const;
  /// Calls `visit(member)` with a snapshot of each member, in no particular order.
  void for_each(auto&& visit) const {
    for (const auto& record : table_.members()) visit(table_.to_member(record));
  }
  counters stats() const;

 private:
  swim_context make_context(time_point now, actions& out);

  // Timers.
  void run_timers(const swim_context& context);
  void detect_stall(const swim_context& context);
  void on_probe_result(const probe_result& probe, const swim_context& context);
  void update_isolation(const swim_context& context);
  void end_isolation(const swim_context& context);
  bool may_have_lost_many(const swim_context& context) const;
  void run_partition_check(const swim_context& context);
  void reap_departed(const swim_context& context);
  void release_events(const swim_context& context);

  // Incoming messages.
  void handle_packet(const packet& incoming, const endpoint& from, const swim_context& context);
  bool is_for_this_node(const packet& incoming, const endpoint& reply_to, const swim_context& context);
  bool has_stale_view_of_self(const packet& incoming) const;
  std::size_t max_response_bytes(const packet& incoming, const endpoint& reply_to) const;
  void receive_ping(const packet& incoming, const endpoint& reply_to, bool needs_correction,
                    const swim_context& context);
  void receive_ack(const packet& incoming, const endpoint& reply_to, const swim_context& context);
  void on_contact(const swim_context& context);
  sync_reply receive_tcp_ping(sync_session& session, const sync_message& ping);
  sync_reply exchange_value(sync_session& session, const sync_message& message, const swim_context& context);
  sync_reply exchange_members(sync_session& session, const sync_message& message,
                              const swim_context& context);
  void merge_sync_updates(sync_session& session, const sync_message& message, const swim_context& context);
  void apply_merge_result(const merge_result& merged, const swim_context& context);
  void announce_change(broadcast_priority priority, update_content content,
                       const swim_context& context) const;
  void renew_epoch(epoch conflicting_epoch, const swim_context& context);

  epoch max_epoch_at(time_point now) const;

  // Shutdown.
  void announce_leave(const swim_context& context);
  void on_successor(epoch successor_epoch, const endpoint& address, const swim_context& context);
  void yield_to_successor(const endpoint& address, const swim_context& context);
  void cancel_probes();

  options settings_;
  epoch first_epoch_;
  time_point started_at_;
  random_source random_;
  std::uint64_t next_sequence_;  // the sequence number of the next ping
  prober prober_;
  sync_schedule sync_schedule_;
  seeds seeds_;

  member_table table_;
  std::shared_ptr<replicated_value> value_;
  time_point next_reap_;
  probe_history probe_history_;
  membership::local_health health_;
  bool has_silent_helpers_ = false;  // a helper of the last failed probe sent no nack
  gossiper gossip_;
  event_batch events_;
  counters stats_;

  indirect_probes indirect_probes_;
  failure_detector failure_detector_;
  isolation isolation_;
  push_pull_sessions sync_sessions_;
  graceful_leave leave_;
  bool has_unshared_change_ = false;  // true from `share_value` until a sync shows that a peer has it
  time_point leave_at_ = never;       // set if `leave` waits for that sync
  bool verifies_successors_ = false;
  std::optional<actions::tcp_ping> successor_ping_;  // set while it is in flight
};

}  // namespace troupe::membership
