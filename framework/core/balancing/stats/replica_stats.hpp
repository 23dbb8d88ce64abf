// Load and latency statistics for one replica, independent of the method: this router's ("local") calls,
// other callers' load, and the replica's times. The struct fits in two cache lines, because each update needs
// all of it.
//
// Load means requests in flight, whether they are queued, running or awaiting something, each counted
// with its cost. Long polls do not count. Open streams without a cost count in stream_stats.hpp instead.
//
// Stale statistics decay toward the medians of all replicas, never toward zero. A report of low load
// thus does not attract a thundering herd, and a report of high load does not starve the replica.
// cost_model.hpp turns the statistics into estimates. Times are in seconds on the clock of
// `service_stats::seconds_at`.
#pragma once

#include <algorithm>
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
  float other_load = 0;  // load from other callers as of the last report
  std::uint32_t workers = 1;
  std::uint32_t network_samples = 0;
  /// Fraction by which the replica's estimated capacity is reduced because of overload, as of
  /// `overload_cut_at`.
  float overload_cut = 0;
  float concurrency = 1;       // the reported average of the requests in flight, but at least `workers`
  float weight = 1;            // the share of its normal load that the traffic policy allows, in (0, 1]
  bool was_tried = false;      // true once this router has sent the replica a call
  bool has_responded = false;  // true once the replica has executed a call from this router
  balancing::distance distance = balancing::distance::same_zone;
  /// When this router sent its first call since the replica's last load report; negative until then.
  double silent_since = -1;
  double local_load = 0;    // load from this router
  double reported_at = -1;  // when the replica measured its last load report; negative before the first
  double overload_cut_at = 0;
  double slow_start_at = 0;  // when the replica got its first call, or last returned from an ejection
  replica_times times;       // as last measured; 0 if unknown
  double latency = 0;        // the reported average of a request's time at the replica; 0 if unknown
  double latency_at = 0;     // when the replica measured `latency`, `times.service` and `times.per_request`
  double network_at = 0;     // when `times.network` was measured

  /// Returns true if a call is in flight, and the replica has sent nothing since that call started.
  bool is_silent() const { return local_load > 0 && silent_since >= 0; }
  /// These two functions return how much the reported times and the measured network latency still count,
  /// from 1 (fresh) to 0 (stale or unknown).
  double reported_times_weight(double now_seconds, double min_lifetime) const {
    return latency > 0 ? freshness(now_seconds - latency_at, min_lifetime) : 0;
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

  /// Updates the replica's load and times from its report, unless a newer report has already been applied.
  void apply_load_report(const rpc::load_report& load, double now_seconds);
  /// Adds a sample to the moving average of the network latency.
  void record_network_latency(double sample, double now_seconds, double min_lifetime);
  /// Halves the capacity that this router currently assumes for the replica. Call it when the replica has
  /// rejected a request because of overload.
  void cut_capacity(double now_seconds);

 private:
  double freshness(double age, double min_lifetime) const {
    return rpc::freshness(age, std::max(rpc::measurement_lifetime(network_samples), min_lifetime));
  }
};
static_assert(sizeof(replica_stats) == 128);

}  // namespace troupe::balancing
