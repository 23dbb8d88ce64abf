// The context that `swim` passes to its components on each call: the current time, the shared state, and
// helpers for sending packets and emitting events.
//
// Each component owns its private state and its deadlines. It reaches other components only through this
// context or an explicit parameter, and returns its results to `swim`. A component can therefore be tested
// with nothing but a context.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "membership/swim/actions.hpp"
#include "membership/swim/event_batch.hpp"
#include "membership/swim/gossiper.hpp"
#include "membership/swim/local_health.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/options.hpp"
#include "membership/swim/probe_history.hpp"
#include "membership/swim/replicated_value.hpp"
#include "membership/swim/sync_schedule.hpp"

namespace troupe::membership {

/// Selects whether the ping sent by `notify_subject` also carries queued gossip updates. Use `none` if the
/// receiver has probably failed, because each update is only sent a limited number of times.
enum class piggyback : std::uint8_t { none, broadcasts };

/// An epoch is the start time of a node's process in microseconds. It is valid if it is at most this far
/// ahead of the local clock, which keeps it from overflowing. The limit moves with the clock, so a node can
/// outrank any valid claim.
inline constexpr std::uint64_t max_epoch_lead = std::uint64_t{1} << 62;

/// Returns a random duration within 25% of `value`, so that the timers of different nodes do not synchronize.
inline duration jittered(duration value, random_source& random) {
  return from_seconds(to_seconds(value) * random.between(0.75, 1.25));
}

struct swim_context {
  const options& settings;
  random_source& random;
  member_table& table;
  const replicated_value& value;
  probe_history& probes;
  local_health& health;
  gossiper& gossip;
  sync_schedule& syncs;
  event_batch& events;
  counters& stats;
  std::uint64_t& next_sequence;  // the sequence number of the next ping
  const time_point now;
  actions& out;
  const epoch max_epoch;  // the largest valid epoch at `now`

  /// Returns up to `count` random live members, excluding this node and `except`.
  std::vector<node_id> pick_live(std::size_t count, node_id except = {}) const;
  suspicion_bounds suspicion_timeouts() const { return suspicion_bounds_for(settings, table.live_count()); }

  // Packets.

  /// Returns the hash that pings and acks carry. It covers the live members and the replicated value.
  std::uint64_t digest() const { return table.digest().total() + value.digest(); }
  packet make_packet(packet_kind kind, const identity& target = {}, std::uint64_t sequence = 0) const;
  /// Returns a ping with a new sequence number.
  packet make_ping(const identity& target) const {
    return make_packet(packet_kind::ping, target, next_sequence++);
  }
  /// Addresses `outgoing` to `receiver` and piggybacks queued updates, up to a packet size of `max_bytes`. If
  /// this node considers the receiver suspect or dead, or knows of a later run of it (see `must_notify`),
  /// that update goes first, so that the receiver can refute it (Lifeguard's buddy system).
  void add_updates(packet& outgoing, const identity& receiver, std::size_t max_bytes) const;
  /// Fills the packet as `add_updates` does, and sends it.
  void send_with_updates(const identity& receiver, const endpoint& destination, packet&& outgoing) const;
  void send(const endpoint& destination, packet&& outgoing) const {
    out.packets.push_back({destination, std::move(outgoing)});
  }
  /// Asks `helper` to ping `target` at `address`, and to forward the ack with the number `sequence`.
  void request_ping(const member_record& helper, const identity& target, const endpoint& address,
                    std::uint64_t sequence) const;
  /// Sends `notice`, which states that a member is suspect or dead, to that member so that it can refute it.
  /// The notice travels in an extra ping whose ack is not awaited.
  void notify_subject(update notice, piggyback extra) const;
  /// Returns true if this node considers `receiver` suspect or dead, or knows of a later run of that node (a
  /// higher epoch). Packets to `receiver` must then state that.
  bool must_notify(const identity& receiver) const;

  // Broadcasts.

  void broadcast(const member_record& subject, broadcast_priority priority,
                 update_content content = update_content::version_only) const;
  /// Sends a gossip round immediately instead of waiting for the next interval.
  void gossip_now() const { gossip.send_round(*this); }

  // Events.

  void emit_event(event_kind kind, const member_record& subject) const;
  /// Removes a member from the member list, keeps only its last known state (a tombstone), and emits a
  /// `forgotten` event. REQUIRES: the member is known and is not live.
  void forget(node_id node) const;
  void log_warning(std::string message) const { out.warnings.push_back(std::move(message)); }
};

}  // namespace troupe::membership
