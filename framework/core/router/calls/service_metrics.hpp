// Cumulative client-side metrics of one service: the status and latency of calls per method, and the outcomes
// of attempts per replica.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/time.hpp>

#include "balancing/replica.hpp"
#include "base/method_metrics.hpp"
#include "router/calls/call_state.hpp"

namespace troupe::router {

/// Attempt counts, indexed by `rpc::attempt_outcome`.
using outcome_totals = std::array<std::uint64_t, 5>;

/// The totals of the attempts that were sent to one replica.
struct replica_totals {
  outcome_totals attempts{};
  std::uint64_t timed_responses = 0;  // responses that reported the time spent at the replica
  duration network_time{0};           // their total round-trip time, minus the time spent at the replica
};

class service_metrics {
 public:
  /// Records a finished call and its attempts. Call this before `call` is reused for another call.
  void record_call(const call_state& call, code status, time_point now);
  /// Records a call that was rejected because `max_calls` was reached.
  void record_rejected_call(std::uint32_t method_index, std::string_view method_name) {
    calls_.totals_for(method_index, method_name).record_status(code::resource_exhausted);
  }
  void record_throttled_call() { ++throttled_calls_; }

  const std::vector<method_totals>& methods() const { return calls_.methods(); }
  std::uint64_t retried_calls() const { return retried_calls_; }
  std::uint64_t throttled_calls() const { return throttled_calls_; }
  /// Returns the totals of a replica. `generation` distinguishes it from earlier replicas with the same
  /// index.
  replica_totals totals_of(balancing::replica_index replica, std::uint32_t generation) const;

 private:
  struct entry {
    std::uint32_t generation = 0;
    replica_totals totals;
  };

  method_metrics calls_;
  std::vector<entry> replicas_;
  std::uint64_t retried_calls_ = 0, throttled_calls_ = 0;
};

/// A snapshot of one service's client-side metrics.
struct service_snapshot {
  struct replica {
    std::string name;
    std::uint32_t in_flight = 0;  // attempts from this node only
    replica_totals totals;
    std::string ejection_reason;  // empty unless the replica is ejected
  };

  std::string service;
  std::vector<method_totals> methods;
  std::vector<replica> replicas;
  std::uint64_t ejections = 0, retried_calls = 0, throttled_calls = 0;
  std::uint32_t calls_in_flight = 0;
  double retry_budget = 0;  // the current balance, in attempts
};

}  // namespace troupe::router
