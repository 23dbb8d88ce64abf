// Decides when to start a full state exchange (sync), and with which peer. Syncs run periodically, more often
// just after this node joins, and on demand if a peer appears to have state that this node lacks, or if
// the replicated value has changed. The protocol is in sync.hpp.
#pragma once

#include <cstdint>

#include <troupe/endpoint.hpp>
#include <troupe/time.hpp>

#include "base/deadline_set.hpp"

namespace troupe::membership {

struct swim_context;

class sync_schedule {
 public:
  /// `first_sync` is the time of the first periodic sync.
  sync_schedule(time_point first_sync, time_point now);

  /// Requests a sync with `peer_address`, in addition to the periodic ones. At most one such extra sync
  /// starts per probe interval. Further requests are deferred, and only the latest one is kept.
  void request(const endpoint& peer_address, const swim_context& context);
  /// Requests a sync with the peer after several consecutive mismatches of `swim_context::digest`.
  void compare_digest(std::uint64_t digest, const endpoint& peer_address, const swim_context& context);
  /// Schedules the next few syncs one probe interval apart, to discover nodes that joined at the same time.
  void on_joined(const swim_context& context);
  /// Spreads a change of the replicated value like gossip, but over TCP. Syncs with `gossip_fanout` random
  /// members at once, and repeats that every `gossip_interval` until `retransmit_limit` syncs have started.
  /// Further changes extend the rounds, but do not make them more frequent.
  void push_value(const swim_context& context);
  /// Resets the count of member list hash mismatches, because the lists agree after a full state exchange.
  void on_sync_completed() { mismatches_ = 0; }
  /// Makes the next digest mismatch start a new sync, unless this node still has updates to gossip. Failed
  /// joins are retried separately, by the `seeds` class.
  void on_sync_failed();

  void tick(const swim_context& context);
  time_point next_deadline() const { return alarms_.next(); }
  time_point next_periodic() const { return alarms_.at(alarm::periodic); }

 private:
  enum class alarm : std::uint8_t { periodic, deferred, push, count };

  void begin_periodic(const swim_context& context);
  void begin_push_round(const swim_context& context);

  int mismatches_ = 0;       // consecutive pings and acks whose member list hash differed from ours
  int fast_syncs_left_ = 0;  // full state exchanges left at the faster rate used after joining
  int pushes_left_ = 0;      // syncs that `push_value` has yet to start
  endpoint deferred_peer_;   // the peer of a member list exchange that the rate limit has postponed, if any
  time_point next_request_allowed_;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
