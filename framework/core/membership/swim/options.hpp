// The parameters of the membership protocol (SWIM with Lifeguard). The comments explain the trade-offs and
// the source of each default.
//
// Unless noted otherwise, the defaults are those of memberlist's LAN configuration. N is the number of live
// members.
#pragma once

#include <cstddef>

#include <troupe/options/network.hpp>
#include <troupe/time.hpp>

#include "base/option_list.hpp"

namespace troupe::membership {

/// The parameters that are not options. Only tests and the simulator change them.
struct tuning {
  /// The maximum time to wait for the ack to a ping before asking other peers to ping the target. Between
  /// `min_probe_timeout` and this value, the timeout adapts to the peer's round-trip time (smoothed + 4 x
  /// deviation, as in RFC 6298). Lowering it costs packets but causes no false positives, because a probe
  /// fails only at the end of `probe_interval`.
  duration max_probe_timeout = 500ms;

  /// The number of peers asked to ping a target that did not ack. Raising it tolerates more packet loss. If a
  /// third of all packets are lost, 3 indirect probes reduce the chance of a false suspicion from 56% to
  /// about 9% (SWIM, section 3.1).
  int indirect_probes = 3;

  /// Scales how long a suspected member has to prove that it is alive (Lifeguard's alpha, section IV-B). If
  /// enough peers confirm the suspicion, the timeout is `suspicion_multiplier` x max(1, log10 N) probe
  /// intervals, for N live members. If none does, it is `suspicion_max_timeout_multiplier` times as long.
  /// Lowering the value detects failures sooner but risks more false positives.
  ///
  /// The default is below memberlist's 4. With Troupe's additional safeguards, a value of 2 causes no healthy
  /// member to be declared dead in the Lifeguard paper's test scenarios.
  double suspicion_multiplier = 2;

  /// The time between gossip rounds while membership updates are queued. Raising it makes updates spread more
  /// slowly.
  duration gossip_interval = 200ms;
  /// The number of random peers that receive each gossip round.
  int gossip_fanout = 3;

  /// Each node sends each update about `retransmit_multiplier` x log10(N + 1) times. Raising it tolerates
  /// more packet loss and uses more bandwidth.
  int retransmit_multiplier = 4;

  /// The maximum size of a gossip packet. 1,200 bytes fit any IPv6 path, even through tunnels (QUIC uses the
  /// same value; RFC 9000, section 14).
  std::size_t max_packet_bytes = 1200;

  /// The time between full state exchanges with a peer (push-pull syncs), which repair updates that gossip
  /// lost. Most differences are found sooner, because each ack carries a hash of the member list. If the two
  /// nodes' lists agree, an exchange costs about half a kilobyte regardless of the cluster size.
  duration push_pull_interval = 30s;

  /// The maximum encoded size of a node's registration (its list of services and its zone). A registration
  /// that does not fit into a packet is fetched over TCP, so it spreads more slowly.
  std::size_t max_registration_bytes = 65'536;

  /// How long a dead member stays in the member list and is contacted periodically, as in Serf. After that
  /// only its tombstone remains, so a longer partition can heal only through the seed nodes.
  duration reconnect_timeout = 24h;

  /// The lower bound of the adaptive probe timeout.
  duration min_probe_timeout = 50ms;

  /// The factor by which a suspected member's timeout, after which it is declared dead, is longer if no other
  /// peer confirms the suspicion than if enough peers do.
  double suspicion_max_timeout_multiplier = 6;
  /// The number of peers that must confirm a suspicion for it to have the shortest timeout.
  int suspicion_confirmations = 3;

  /// When a member becomes suspect, about this many peers probe it next, instead of their scheduled target. A
  /// crash is then confirmed after two probe intervals instead of four, without additional packets.
  int suspicion_witnesses = 4;

  /// How long declaring a member dead may wait for other suspicions that are about to expire. Ten
  /// simultaneous crashes then cause one or two routing changes instead of ten, but detection may be this
  /// much slower.
  duration death_batch_window = 2s;

  /// The maximum of Lifeguard's local health score (0 is healthy). A node multiplies its probe interval and
  /// timeout by 1 + its score. 8 is the paper's value.
  int max_local_health_multiplier = 8;

  /// Failure reports are trusted only from members whose Lifeguard health score (0 is healthy) is at most
  /// this value. Other members can neither confirm a suspicion nor declare a member dead.
  int max_reporter_health_multiplier = 2;

  /// The number of new suspicions accepted from any one member per probe interval. Further
  /// ones are counted and ignored. A well-behaved member probes only one peer per interval.
  int max_suspicions_per_reporter = 8;

  /// A node assumes that its own network is down (it is "isolated") if it reaches less than this percentage
  /// of its recent probe targets. It then holds back its suspicions of other members. 0 disables the check.
  int isolation_percent = 30;

  /// The maximum bytes of gossip sent per `gossip_interval`. Updates piggybacked on pings and acks do not
  /// count.
  std::size_t max_gossip_bytes = 8192;

  /// Limits on the full state exchanges (syncs) that this node serves: how many run at once, and their
  /// bandwidth. If either limit is exceeded, the requester is referred to three other members, which spreads
  /// the load when many nodes join through one seed node. The bandwidth limit allows a burst of one second's
  /// worth, and a sync in progress may exceed it.
  int max_concurrent_syncs = 16;
  std::size_t sync_bytes_per_second = std::size_t{2} << 20;

  /// The interval between join attempts until a seed node responds, with 25% jitter.
  duration join_retry_interval = 1s;

  /// A leaving node repeats its announcement until this many peers have acknowledged it.
  int leave_fanout = 4;

  /// The maximum number of tombstones (about 100 bytes each), which keep stale updates from reviving removed
  /// members. If the limit is reached, the oldest is dropped; its member may then reappear until a probe
  /// fails.
  std::size_t max_tombstones = 10'000;

  /// The minimum interval between batches of membership events sent to the router; 0 disables batching. An
  /// event after a quiet interval is sent at once, and so are `joined` and `changed` events.
  duration event_interval = 100ms;

  friend bool operator==(const tuning&, const tuning&) = default;
};

struct options : membership_options, tuning {
  /// Returns a preset for clusters on one machine. It detects a crash in about 2 s and sends a few packets
  /// per second.
  static options local();

  friend bool operator==(const options&, const options&) = default;
};

option_list<membership_options> membership_option_list();

}  // namespace troupe::membership
