// Numbers a router's calls to virtual actors, and works out which of their results the actors may forget.
// `Deduplication` in idl/troupe/call.capnp defines what each attempt reports.
//
// A call is *settled* if it has ended, and none of its attempts can still arrive anywhere. Any actor may
// forget it without a trace. An actor may forget any other call only if it keeps rejecting its late
// attempts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "base/rpc/acknowledgment.hpp"
#include "router/calls/call.hpp"

namespace troupe::router {

/// `key` is the hash of an actor's key. Not thread-safe.
class open_actor_calls {
 public:
  /// Returns the new call's sequence number, which is higher than all earlier ones and never 0.
  std::uint64_t begin(std::uint64_t key);
  /// An actor rejects the call's lost attempts until `rpc::max_lateness` after its `deadline`.
  void end(std::uint64_t key, std::uint64_t sequence, std::span<const attempt_record> attempts,
           time_point deadline);
  /// REQUIRES: a call with `key` has begun and not ended.
  rpc::acknowledgment acknowledge(std::uint64_t key, time_point now) const;

 private:
  /// Keys share these slots. A collision only makes an actor keep a result for longer.
  static constexpr std::size_t loss_slots = 1024;

  /// Starts a new range of settled calls after `sequence`.
  void skip(std::uint64_t sequence);

  std::uint64_t last_sequence_ = 0;
  std::set<std::pair<std::uint64_t, std::uint64_t>> open_;  // key and sequence number
  std::uint64_t first_in_range_ = 1;
  std::set<std::uint64_t> open_in_range_;  // the open calls from `first_in_range_` on
  /// By key, the time until which an attempt of an ended call may arrive. Empty before the first loss.
  std::vector<time_point> late_attempts_until_;
};

}  // namespace troupe::router
