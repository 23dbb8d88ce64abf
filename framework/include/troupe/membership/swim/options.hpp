// What can be tuned in the membership state machine. What each option is, and its bounds, stands in `list`;
// here is what raising it does and where its number comes from.
//
// The defaults are memberlist's for a data centre, where not said otherwise. `local()` is for clusters on
// one machine: packets are quick there, and people watch.
#pragma once

#include <cstddef>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::membership {

struct options {
  /// Longer saves packets and detects crashes later in proportion. SWIM's and memberlist's 1 s.
  duration probe_interval = 1s;

  /// Between `min_probe_timeout` and this, the timeout adapts to the peer's round trip (smoothed + 4 x
  /// deviation, as TCP does, RFC 6298). A lower ceiling asks others earlier and costs packets, not false
  /// deaths: the verdict falls at the end of the period.
  duration max_probe_timeout = 500ms;

  /// More survive more loss: with a third of all packets lost, 3 of them bring a false suspicion from 56% to
  /// about 9% (SWIM, section 3.1).
  int indirect_probes = 3;

  /// A suspicion lasts alpha x max(1, log10 N) periods when as many others agree as `suspicion_confirmations`
  /// says, beta times that when nobody does (Lifeguard, section IV-B). Lower detects faster and cries wolf
  /// more often: Lifeguard's own alpha is 4, but with isolation, trust and three confirmations 2 still buries
  /// nobody on its grid.
  double suspicion_multiplier = 2;

  duration gossip_interval = 200ms;
  int gossip_fanout = 3;

  /// Raising it survives more loss for more bytes.
  int retransmit_multiplier = 4;

  /// 1,200 is what every IPv6 path carries with tunnels on it (QUIC's figure, RFC 9000, section 14).
  std::size_t max_packet_bytes = 1200;

  /// It repairs what gossip lost; a digest in every ack notices most of that sooner. Where all agree it is
  /// about half a kilobyte, whatever N.
  duration push_pull_interval = 30s;

  /// A joiner beyond it is counted in `dropped_members`.
  std::size_t max_members = 10'000;

  /// A document that does not fit into a packet travels by stream, so larger ones spread slower.
  std::size_t max_registration_bytes = 16'384;

  /// Afterwards only its tombstone is left: a partition that lasts longer heals by the seeds only. Serf's
  /// reconnect timeout.
  duration reconnect_timeout = 24h;

  // Internal: the members below are not options. They exist for tests and the simulator.

  /// The lower bound of the probe timeout, however near the peer is.
  duration min_probe_timeout = 50ms;

  /// Repeats an unanswered ping over a stream, to distinguish a dead process from packet loss. This costs one
  /// connection for each lost ping.
  bool tcp_fallback_pings = true;

  /// If this node's pings are often lost, it repeats unanswered pings until the period ends and retransmits
  /// updates more often. At 20% packet loss, this prevents seven of eight suspicions.
  bool loss_adaptive_probing = true;

  /// The factor by which an unconfirmed suspicion lasts longer than a confirmed one.
  double suspicion_max_timeout_multiplier = 6;
  /// The number of peers that must confirm a suspicion for it to have the shortest timeout.
  int suspicion_confirmations = 3;

  /// About this many peers probe a suspect next, instead of their scheduled target. A crash is then confirmed
  /// after two periods instead of four, without additional packets.
  int suspicion_witnesses = 4;

  /// An expired suspicion waits this long for others that are about to expire, so that ten crashes cause one
  /// or two changes instead of ten. Detection may be delayed by this much.
  duration death_batch_window = 2s;

  /// Lifeguard's local health multiplier: an unhealthy node slows its probes by a factor of up to 1 + this.
  /// 8 is the paper's value, and 0 disables it.
  int max_local_health_multiplier = 8;

  /// Lifeguard's nacks: a peer that probes on this node's behalf reports when it gets no ack.
  bool nacks = true;
  /// Lifeguard's buddy system: a suspect is the first to be notified of the suspicion.
  bool notify_suspect_first = true;

  /// An accuser with a worse health score can neither confirm a suspicion nor declare a death. With a value
  /// of `max_local_health_multiplier` or more, all accusers are trusted.
  int max_reporter_health_multiplier = 2;

  /// The number of new suspicions that one accuser may raise per period; 0 means no limit. Further ones are
  /// counted and ignored. A correct accuser probes one peer per period.
  int max_suspicions_per_reporter = 8;

  /// A node that reaches a smaller share of its recent probe targets considers itself isolated. 0 disables
  /// the check. See isolation.hpp.
  int isolation_percent = 30;

  /// A peer is degraded if this many nodes report packet loss to it. 0 disables this. See packet_loss.hpp.
  int degraded_observers = 3;

  /// The limit on gossip bytes per interval. Updates piggybacked on pings and acks do not count.
  std::size_t max_gossip_bytes = 8192;

  /// The limits on concurrently served state syncs and on their bandwidth. Beyond either, the requester is
  /// referred to three other nodes, which spreads the load when many nodes join through one seed. One
  /// second's worth of bytes may accumulate, and the last sync may exceed it.
  int max_concurrent_syncs = 16;
  std::size_t sync_bytes_per_second = std::size_t{2} << 20;

  /// The interval between join attempts until a seed responds, with 25% jitter.
  duration join_retry_interval = 1s;

  /// A leaving node repeats its announcement until this many peers have acknowledged it.
  int leave_fanout = 4;

  /// The limit on tombstones (about 100 bytes each), which keep stale updates from reviving forgotten
  /// members. The oldest is dropped first; its member may then reappear until a probe fails.
  std::size_t max_tombstones = 10'000;

  /// Contacts dead members and seeds periodically, so that a partitioned cluster merges again.
  bool partition_healing = true;

  /// Adds a state digest to acks, which reveals differences within seconds instead of at the next exchange.
  bool digests = true;

  /// The interval between batches of suspicions, refutations, deaths and leaves sent to the router; 0
  /// disables batching. The first event of a batch is sent at once, and so are joins and changes.
  duration event_interval = 100ms;

  /// For clusters on one machine: crashes are known within about 2 s, at a few packets a second.
  static options local();

  /// To compare like with like: SWIM as in the paper (section 4), with a fixed suspicion timeout of
  /// `suspicion_multiplier` x log10 N periods and nothing of Lifeguard or of what is new here.
  static options swim();
  /// memberlist 0.5's and serf's, Lifeguard whole, and nothing of what is new here.
  static options memberlist();

  static option_list<options> list();
  /// Errors: invalid_argument, naming the option, its value and its bounds.
  result<void> validate() const;

  friend bool operator==(const options&, const options&) = default;
};

}  // namespace troupe::membership
