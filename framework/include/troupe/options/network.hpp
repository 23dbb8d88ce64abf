// The options for a node's relations with its peers: membership, connections, and the limits of its server.
// framework/docs/reference/options.md lists their valid ranges.
#pragma once

#include <cstddef>
#include <cstdint>

#include <troupe/time.hpp>

namespace troupe {

/// A `member` runs the gossip protocol, so other members know about it and probe it. An `observer` only
/// subscribes to the member list of one member, which suits clients and short-lived tools.
enum class node_role : std::uint8_t { member, observer };

/// The options in the section `membership`. See framework/docs/concepts/membership.md.
struct membership_options {
  /// The protocol period, in which a node probes one peer. Raising it saves packets and delays failure
  /// detection proportionally. SWIM and memberlist also use 1 s.
  duration probe_interval = 1s;

  /// The maximum size of the member list, including members that are dead or have left. If the list is full
  /// of live members, new ones are ignored and counted in `dropped_members`.
  std::size_t max_members = 10'000;

  friend bool operator==(const membership_options&, const membership_options&) = default;
};

/// The options of the `discovery` section.
struct discovery_options {
  /// How often the DNS names of the seed nodes are resolved again, from 1 s to 1 h. Until this node has
  /// joined, it resolves them about once per second instead.
  duration resolve_interval = std::chrono::seconds(30);
};

/// How peers must authenticate. The relaxed modes let a running cluster migrate to keys or certificates.
enum class tls_mode : std::uint8_t {
  /// Peers must present a certificate if this node has one, and the cluster key otherwise.
  strict,
  /// Peers may use the cluster key even if this node has a certificate.
  keys,
  /// Like the mode `keys`, accepts the cluster key in place of a certificate. Also allows plaintext
  /// connections to and from peers without TLS.
  permissive,
};

/// The options in the section `connections`.
struct connection_options {
  /// The maximum size of a message in bytes, from 1 KiB to 4 GiB.
  std::size_t max_message_size = 64u << 20;
  /// Whether nodes on the same machine connect through Unix sockets instead of TCP.
  bool unix_sockets = true;
};

/// The options in the section `keepalive`. Pings detect an unresponsive peer long before TCP would.
struct keepalive_options {
  /// A peer is considered unresponsive if nothing is received for this long after a ping, from 10 ms to 1
  /// min. A ping is sent after 5/8 of this time without incoming data, or later to an idle replica of a large
  /// service. Raising it tolerates longer pauses, but calls wait longer for a dead peer.
  duration timeout = 400ms;
};

/// The options in the section `server`, which limit the calls that a node receives.
struct server_options {
  /// The maximum number of inbound connections. Further connections are rejected. One IP address may use
  /// half.
  std::size_t max_connections = 10'000;
  /// The maximum number of open streams across all services. Further streaming calls fail with
  /// `RESOURCE_EXHAUSTED`.
  std::size_t max_streams = 100'000;
  /// A service that has work but makes no progress for this long is reported as stuck, and its node as not
  /// ready.
  duration stuck_timeout = std::chrono::seconds(5);
  /// The maximum number of threads for blocking work that handlers pass to `on_thread`. The threads are
  /// shared by all services and started on demand.
  std::size_t max_blocking_threads = 128;
};

/// An injected fault that adds latency or packet loss in one direction between two nodes, for tests and chaos
/// experiments.
struct network_fault {
  /// The latency added to all traffic in this direction.
  duration delay{0};
  /// The packet loss rate, from 0 to 100. Gossip packets are dropped. On connections, loss is modeled as TCP
  /// retransmission: the first loss delays the data by 200 ms, and each consecutive loss by twice as long as
  /// the previous one. A value of 100 blocks all traffic until the fault is cleared.
  unsigned drop_percent = 0;

  /// Returns true if the fault blocks all traffic.
  bool is_cut() const { return drop_percent >= 100; }
  friend bool operator==(const network_fault&, const network_fault&) = default;
};

}  // namespace troupe
