// Statistics over all replicas of one service, independent of the method. They include the medians toward
// which stale per-replica statistics decay. They also include an estimate of herding: how many calls other
// routers send to a replica at the same time as this router picks it.
//
// Recomputing the statistics is O(replicas), and everything else is O(1).
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

/// Statistics over all replicas of one service. Times are in seconds on the clock of
/// `service_stats::seconds_at`. In member names, "local" refers to calls from this router.
class fleet_baseline {
 public:
  /// These two functions count this router's calls in flight, summed over all replicas.
  void on_attempt_start() { ++local_in_flight_; }
  void on_attempt_end(std::uint32_t count = 1) { local_in_flight_ -= count; }
  /// Adds a network latency sample, in seconds: a call's round-trip time minus the time that the replica
  /// reports having spent on the call.
  void record_network_latency(double sample, double now_seconds);
  /// Records how many of this router's calls to a replica had reached it. `in_flight` is the number of calls
  /// in flight, and `arrived` is how many of them the replica reported having. The rest were in transit on
  /// the network.
  void record_arrivals(double arrived, double in_flight);

  /// Forces the next `refresh` to recompute. Call it when a replica is added or removed.
  void invalidate() { refreshed_at_ = -1; }
  /// Recomputes the medians over all `replicas` if they are older than 10 ms. `min_decay_time` is the value
  /// of `options::latency_decay`, in seconds. `scratch` is working memory and is overwritten.
  void refresh(std::span<const replica_stats> replicas, double min_decay_time, double now_seconds,
               std::vector<double>& scratch);

  /// Returns the mean network latency in seconds, estimated as a call's round-trip time minus the queueing
  /// and service time that the replica reports. The estimate may be negative.
  double network_latency() const { return network_latency_; }
  /// Returns the median of the replicas' smoothed service times, or 0 if none is known.
  double median_service_time() const { return median_service_time_; }
  /// Returns the median of the load that the replicas report from other callers.
  double median_other_load() const { return median_other_load_; }
  /// Returns the estimated mean number of requests that are queued or running at a replica.
  double mean_load(std::size_t replica_count) const {
    return replica_count > 0
               ? mean_other_load_ + mean_local_active(replica_count) * arrived_fraction() * local_call_weight_
               : 0;
  }
  /// Returns the mean number of this router's calls per replica whose request or response is in transit on
  /// the network.
  double mean_in_transit(std::size_t replica_count) const {
    return replica_count > 0 ? mean_local_active(replica_count) * (1 - arrived_fraction()) : 0;
  }
  /// Returns the time constant, in seconds, with which per-replica statistics decay. It grows if calls are
  /// rare; otherwise the router would forget each replica before calling it again.
  double decay_time() const { return decay_time_; }
  /// Returns the network latency that all calls share: the lower quartile over the replicas, in seconds.
  double base_network_latency() const { return base_network_latency_; }
  /// Returns how many requests each of this router's calls counts as in a replica's load, at least 1. Other
  /// routers tend to pick the same replica at the same time, and their calls do not show until the next load
  /// report.
  double local_call_weight() const { return local_call_weight_; }
  /// Returns the fraction of replicas that have more than one request waiting per worker.
  double hot_fraction() const { return hot_fraction_; }

 private:
  void update_local_call_weight(double local_load, double total_load, double now_seconds);
  /// Returns the mean number of this router's calls in flight per replica, excluding those whose handler is
  /// suspended in an await.
  double mean_local_active(std::size_t replica_count) const {
    return std::max(0., local_in_flight_ - local_suspended_) / static_cast<double>(replica_count);
  }
  /// Returns the fraction of this router's calls in flight that are at their replica rather than on the
  /// network.
  double arrived_fraction() const { return arrived_sum_ / in_flight_sum_; }

  std::uint32_t local_in_flight_ = 0;
  /// The number of this router's calls whose handler was suspended in an await, as of the last `refresh`.
  double local_suspended_ = 0;
  double network_latency_ = 0;
  double network_samples_ = 0;
  double network_sampled_at_ = 0;
  double median_service_time_ = 0;
  /// Decaying sums of this router's calls that had arrived at their replica, and of all its calls in flight.
  double arrived_sum_ = 10, in_flight_sum_ = 10;
  double decay_time_ = 1;
  double base_network_latency_ = 0;
  double median_other_load_ = 0;
  double mean_other_load_ = 0;
  double local_call_weight_ = 1;
  double weight_updated_at_ = 0;
  double hot_fraction_ = 0;
  double refreshed_at_ = -1;
};

}  // namespace troupe::balancing
