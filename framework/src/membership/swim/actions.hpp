// What a core wants done, and what it has counted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/membership/swim/member.hpp>
#include <troupe/membership/swim/message.hpp>

namespace troupe::membership {

/// What the core wants done. The actor performs everything and empties it before the next call.
struct actions {
  struct send {
    endpoint to;
    packet what;
  };
  std::vector<send> packets;
  struct stream_ping {
    identity who;
    endpoint at;
    std::uint64_t sequence;
  };
  std::vector<stream_ping> stream_pings;  // open a stream there, too; say `stream_answered` if it is `who`
  std::vector<endpoint> syncs;            // open a stream there and run a sync, as sync.hpp says
  std::vector<event> events;              // in the order in which they happened
  std::vector<std::string> notes;         // one line each, worth a warning in the log
  std::optional<identity> renewed;  // who this node is from now on: it has outlived a later life of its own
  std::string end;                  // why this node must end; empty: it need not

  void clear() {
    packets.clear();
    stream_pings.clear();
    syncs.clear();
    events.clear();
    notes.clear();
    renewed.reset();
    end.clear();
  }
};

/// Since the core began. The part that a line is about counts it.
struct counters {
  std::uint64_t pings = 0, acks = 0, indirect = 0, suspicions = 0, refutations = 0, deaths = 0;
  std::uint64_t dropped_members = 0;        // beyond options::max_members
  std::uint64_t ignored_packets = 0;        // for somebody else, or without sense
  std::uint64_t ignored_updates = 0;        // beyond their bounds
  std::uint64_t stalls = 0;                 // this node was not running for longer than a probe may take
  std::uint64_t syncs = 0, sync_bytes = 0;  // brought to their end; bytes told in all, at most
  /// Sent elsewhere, being busy; ended by a bad message.
  std::uint64_t rejected_syncs = 0, malformed_syncs = 0;
  /// Asked for; of them answered, where no packet was.
  std::uint64_t tcp_fallback_pings = 0, tcp_fallback_acks = 0;
  std::uint64_t suspicions_rate_limited = 0;  // beyond options::max_suspicions_per_reporter, without effect
  std::uint64_t suspicions_untrusted = 0;     // of accusers beyond options::max_reporter_health_multiplier
  std::uint64_t dropped_broadcasts = 0;       // beyond news_max in gossiper.cpp
  std::uint64_t dropped_indirect_pings = 0;   // pings in others' places, beyond what may be open
  std::uint64_t isolations = 0;               // times this node took itself for isolated
  std::uint64_t deferred_deaths = 0;          // due while it could not trust itself
};

}  // namespace troupe::membership
