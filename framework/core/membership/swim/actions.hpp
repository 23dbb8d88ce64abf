// The outputs of the SWIM state machine: the I/O that it asks its caller to perform, and its statistics.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "membership/swim/member.hpp"
#include "membership/swim/message.hpp"

namespace troupe::membership {

/// The side effects requested by `swim`. The caller must perform all of them and call `clear` before it calls
/// `swim` again.
struct actions {
  struct outgoing_packet {
    endpoint destination;
    packet payload;
  };
  std::vector<outgoing_packet> packets;
  struct tcp_ping {
    identity target;
    endpoint address;
  };
  /// Pings to send over TCP. If the target responds, the caller reports it with `swim::on_tcp_ping_ack`.
  std::vector<tcp_ping> tcp_pings;
  /// Pings that test whether a joining node can be reached at its address. Only the receiver of the node's
  /// sync requests them; see `swim::address_check_for`.
  std::vector<tcp_ping> address_checks;
  std::vector<endpoint> syncs;        // peers to run a push-pull sync with (see sync.hpp)
  std::vector<event> events;          // oldest first
  std::vector<std::string> warnings;  // single-line messages to log
  /// Set if this node has raised its epoch, the number that distinguishes the runs of its process.
  std::optional<identity> new_identity;
  std::string stop_reason;  // if not empty, the node must stop for this reason

  bool empty() const {
    return packets.empty() && tcp_pings.empty() && address_checks.empty() && syncs.empty() &&
           events.empty() && warnings.empty() && !new_identity && stop_reason.empty();
  }
  void clear() { *this = {}; }
};

/// Cumulative statistics since the state machine was constructed.
struct counters {
  std::uint64_t pings = 0, acks = 0, indirect = 0, suspicions = 0, refutations = 0, deaths = 0;
  std::uint64_t dropped_members = 0;  // updates ignored because the member table was full
  std::uint64_t ignored_packets = 0;  // packets that were invalid or meant for another process
  std::uint64_t ignored_updates = 0;  // updates ignored because a field was out of bounds
  std::uint64_t stalls = 0;           // times the process paused for longer than `max_probe_timeout`
  /// Completed member list exchanges (syncs), and an upper bound on the bytes sent in sync responses.
  std::uint64_t syncs = 0, sync_bytes = 0;
  /// Full state exchanges (syncs) that this node rejected because it was busy, and those aborted by an
  /// invalid message.
  std::uint64_t rejected_syncs = 0, malformed_syncs = 0;
  /// Pings sent over TCP because a UDP ping timed out, and probes that succeeded only over TCP.
  std::uint64_t tcp_fallback_pings = 0, tcp_fallback_acks = 0;
  std::uint64_t suspicions_rate_limited = 0;  // suspicions dropped by `max_suspicions_per_reporter`
  std::uint64_t suspicions_untrusted = 0;  // confirmations of a suspicion whose reporter was itself unhealthy
  std::uint64_t dropped_broadcasts = 0;    // updates evicted from the full broadcast queue
  std::uint64_t dropped_indirect_pings = 0;  // ping requests dropped because too many were in flight
  std::uint64_t isolations = 0;              // times this node concluded that its own network was down
  std::uint64_t deferred_deaths = 0;         // times a suspicion expired with too little evidence of death
};

}  // namespace troupe::membership
