// Load and latency statistics for one replica, independent of the method: this router's ("local") calls,
// other callers' load, the service time and the network latency. The struct fits in two cache lines, because
// each update needs all of it.
//
// Load means requests that are queued or running. Requests whose handler is suspended in an await need no
// worker and do not count. The replica reports only the total number of suspended requests, so local calls
// are assumed to be suspended in the same proportion as all others.
//
// Stale statistics decay toward the typical values of all replicas, never toward zero. A report of low load
// thus does not attract a thundering herd, and a report of high load does not starve the replica.
// cost_model.hpp turns the statistics into estimates. Times are in seconds on the clock of
// `service_stats::seconds_at`.
#pragma once

#include <cmath>
#include <cstdint>

#include <troupe/detail/rpc/load_report.hpp>

#include "balancing/stats/decay.hpp"

namespace troupe::balancing {

struct alignas(64) replica_stats {
  std::uint32_t local_in_flight = 0;
  std::uint32_t workers = 1, limit = 1;
  std::uint32_t samples = 0;  // latency samples since the replica was added or its outlier ejection ended
  /// The number of this router's calls whose handler was suspended in an await, as of the replica's last load
  /// report.
  float local_suspended = 0;
  /// Fraction by which the replica's estimated capacity is reduced because of overload, as of
  /// `overload_cut_at`.
  float overload_cut = 0;
  /// The time in seconds since which the replica has been silent: that of its last load report or, if later,
  /// of this router's first call after an idle period.
  double quiet_since = 0;
  double other_load = 0;    // load from other callers as of the last report
  double reported_at = -1;  // when the replica measured its last load report, in seconds; negative if none
  double overload_cut_at = 0;
  double slow_start_at = -1;   // when slow start last began; negative if never
  double service_time = 0;     // smoothed, in seconds; 0 if unknown
  double service_time_at = 0;  // when `service_time` was measured
  double network_latency = 0;  // mean of round trip - queue time - service time; may be negative
  /// When the replica last responded, in seconds. Negative if it has never responded.
  double last_response_at = -1;
  bool was_tried = false;  // true once this router has sent the replica a call

  /// Returns true if the replica has not responded since it was added.
  bool is_unmeasured() const { return last_response_at < 0; }
  /// Returns the number of this router's calls in flight to the replica, excluding those whose handler is
  /// suspended in an await.
  double local_active() const {
    const double in_flight = local_in_flight;
    return in_flight > local_suspended ? in_flight - local_suspended : 0;
  }
  /// Returns the fraction by which the replica's assumed capacity is currently reduced because it rejected
  /// requests as overloaded. The reduction decays over about a second.
  double capacity_cut(double now_seconds) const {
    constexpr double recovery_seconds = 1;
    return overload_cut * decay_after(now_seconds - overload_cut_at, recovery_seconds);
  }

  void on_attempt_start(double now_seconds);
  void on_attempt_end() { --local_in_flight; }

  /// The kind of response that carried a load report: the response to a request, the response to a load query
  /// (`probe`), or a request that a busy replica returned unexecuted (`redirect`). Only in the first case do
  /// the report's counts include the request that was answered.
  enum class report_source : std::uint8_t { request, probe, redirect };
  /// Updates the replica's estimated load from a report that the replica sent. If a newer report has already
  /// been applied, leaves the estimate unchanged and returns false.
  bool apply_load_report(const rpc::load_report& load, report_source source, double now_seconds);
  /// Updates the service time from a sample that the router measured itself. `fleet_median` is the median
  /// service time of all replicas. All arguments are in seconds.
  void add_service_time_sample(double sample, double fleet_median, double decay_time, double now_seconds);
  /// Halves the capacity that this router currently assumes for the replica. Call it when the replica has
  /// rejected a request because of overload.
  void cut_capacity(double now_seconds);
};
static_assert(sizeof(replica_stats) == 128);

}  // namespace troupe::balancing
