// The result of one attempt at a replica. The load balancer derives its statistics from these results.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/time.hpp>

#include "base/rpc/load_report.hpp"

namespace troupe::balancing {

/// The outcome of an attempt, classified by what it reveals about the replica.
enum class outcome : std::uint8_t {
  success,  // the replica responded with results
  opened,   // the replica opened a stream, whose end decides the outcome
  error,    // application error; penalized only if other replicas return fewer of them
  /// An error that indicates an unhealthy replica, or a timeout although the replica had enough time to
  /// respond.
  failure,
  overloaded,    // rejected for lack of capacity; lowers the capacity estimate but is not a failure
  expired,       // not started because the deadline was too close; not a failure
  redirected,    // the replica sent it back unexecuted, being busier than the router expected
  rate_limited,  // the caller exceeded its rate limit, which reveals nothing about the replica
  cancelled,     // the caller stopped waiting, so the elapsed time is a lower bound on the latency
  lost,          // the connection broke; `replica_set::on_connection_lost` counts that as one failure
};

struct attempt_result {
  std::uint32_t group = 0;  // the method's statistics group, from `replica_set::group_of`
  time_point started{};
  bool is_long_poll = false;
  balancing::outcome outcome = balancing::outcome::success;
  const rpc::load_report* load = nullptr;
  std::optional<std::uint64_t> key;  // the call's affinity key
  float work = 1;                    // see `pick_args`
  bool is_stream_load = false;       // if the attempt opens a stream, it counts as load until that ends
  /// The items of a stream that has ended. Empty if the stream was moved, or lost with its connection.
  std::optional<std::uint32_t> stream_items{};
  time_point opened{};  // when that stream was opened
};

}  // namespace troupe::balancing
