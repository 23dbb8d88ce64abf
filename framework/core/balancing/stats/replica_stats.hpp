// What a router knows about one replica. `replica_stats` holds what all methods share: this router's
// ("local") calls, other callers' load, and the network latency. `method_times` holds the replica's times for
// one method.
//
// Load means requests in flight, whether they are queued, running or awaiting something, each counted
// with its cost. Long polls do not count. Open streams without a cost count in stream_stats.hpp instead.
//
// Stale statistics decay toward the medians of all replicas, never toward zero. A report of low load
// thus does not attract a thundering herd, and a report of high load does not starve the replica.
// Only proven slowness stays, until a retest disproves it.
// cost_model.hpp turns the statistics into estimates. Times are in seconds on the clock of
// `service_stats::seconds_at`.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "balancing/replica.hpp"
#include "balancing/stats/math.hpp"
#include "base/rpc/freshness.hpp"
#include "base/rpc/load_report.hpp"

namespace troupe::balancing {

struct replica_times {
  double network = 0;      // a round trip minus the time that the replica reports for it
  double service = 0;      // from the start of a handler to its response
  double per_request = 0;  // the latency that each request in flight adds (T in score.hpp)
};

struct alignas(64) replica_stats {
  std::uint32_t local_in_flight = 0;
  std::uint32_t workers = 1;
  std::uint32_t network_samples = 0;
  /// Fraction by which the replica's estimated capacity is reduced because of overload, as of
  /// `overload_cut_at`.
  float overload_cut = 0;
  float weight = 1;            // the share of its normal load that the traffic policy allows, in (0, 1]
  bool was_tried = false;      // true once this router has sent the replica a call
  bool has_responded = false;  // true once the replica has executed a call from this router
  bool has_joined = false;     // true if its slow start begins with its next call
  balancing::distance distance = balancing::distance::same_zone;
  /// The load from this router, and from other callers as of the last report. Each is indexed by
  /// `pick_baseline::waits_long`: the first leaves out the methods that wait long, and the second has all.
  std::array<double, 2> local_loads{}, other_loads{};
  /// When this router sent its first call since the replica's last load report; negative until then.
  double silent_since = -1;
  double reported_at = -1;  // when the replica measured its last load report; negative before the first
  double overload_cut_at = 0;
  double shed_at = -1;        // when it last reported `load_flag::shed`; negative if it never has
  double slow_start_end = 0;  // in the past if the replica is not in slow start
  double network = 0;         // see `replica_times`; 0 if unknown
  double network_at = 0;      // when `network` was measured

  /// Returns true if a call is in flight, and the replica has sent nothing since that call started.
  bool is_silent() const { return local_loads.back() > 0 && silent_since >= 0; }
  /// Returns how much a measurement that is `age` seconds old still counts, from 1 (fresh) to 0 (stale).
  double freshness(double age, double min_lifetime) const {
    return rpc::freshness(age, std::max(rpc::measurement_lifetime(network_samples), min_lifetime));
  }
  double network_weight(double now_seconds, double min_lifetime) const {
    return network_samples > 0 ? freshness(now_seconds - network_at, min_lifetime) : 0;
  }
  /// Returns the fraction by which the replica's assumed capacity is currently reduced because it rejected
  /// requests as overloaded. The reduction decays over about a second.
  double capacity_cut(double now_seconds) const {
    constexpr double recovery_seconds = 1;
    return overload_cut > 0 ? overload_cut * decay_after(now_seconds - overload_cut_at, recovery_seconds) : 0;
  }

  /// Updates the load from a report. Returns false, and does not, if a newer report has already been applied.
  bool apply_load(const rpc::load_report& report, double now_seconds);
  /// Adds a sample to the moving average of the network latency.
  void record_network_latency(double sample, double now_seconds, double min_lifetime);
  /// Halves the capacity that this router currently assumes for the replica. Call it when the replica has
  /// rejected a request because of overload.
  void cut_capacity(double now_seconds);
};

struct alignas(64) method_times {
  // --- As last reported; 0 if unknown ---
  double service = 0, per_request = 0;  // see `replica_times`
  double long_run_service = 0;          // `recent_requests::long_run_service_time`
  double latency = 0;                   // the average of a request's time at the replica
  double concurrency = 1;               // the average of the requests in flight, but at least the workers
  double measured_at = 0;
  std::uint16_t number = 0;  // `load_report::method`
  bool is_inferred =
      false;  // true if `infer` has set the times, so that only a newer measurement replaces them

  // --- This router's calls of the method ---
  bool has_left_slow_start = false;  // true if slow start has ended early for this method
  bool was_owed_call = false;        // true if the latest call was due to slow start
  std::uint32_t unanswered = 0;      // the calls in a row that ended without a response
  std::uint32_t last_call = 0;       // `pick_baseline::call_count` after the latest call
  double last_call_at = 0;
  double local_load = 0;

  /// Returns how much the reported times still count, from 1 (fresh) to 0 (stale or unknown).
  double weight(const replica_stats& replica, double now_seconds, double min_lifetime) const {
    return latency > 0 ? replica.freshness(now_seconds - measured_at, min_lifetime) : 0;
  }
  bool is_in_slow_start(const replica_stats& replica, double now_seconds) const {
    return now_seconds < replica.slow_start_end && !has_left_slow_start;
  }
  /// Sets the times from the report that `replica` has just accepted.
  void apply(const rpc::load_report& report, const replica_stats& replica);
  /// Sets the times from other evidence that the replica is slow. Never lowers `long_run_service`.
  void infer(double service_time, double long_run_time, const replica_times& median, double evidence_at);
};

}  // namespace troupe::balancing
