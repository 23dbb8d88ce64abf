// What is usual among the replicas of one service, whatever the method: the medians that a replica's own
// evidence fades toward, and how far the calls of the other routers follow ours.
//
// Cost: a pass over all replicas at every refresh, O(1) in between.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

/// Times are seconds since the evidence began.
class fleet_baseline {
 public:
  /// A call of ours to any of them began; `count` of them ended.
  void began() { ++own_total_; }
  void ended(std::uint32_t count = 1) { own_total_ -= count; }
  /// What one answer's report left unexplained of its round trip.
  void learn_path(double left, double seconds);
  /// Of so many calls of ours under way to a replica, so many were there.
  void learn_there(double there, double under_way);

  /// The medians are of other replicas than there are now.
  void forget() { refreshed_ = -1; }
  /// Anew when they are older than 10 ms. `decay`: options::latency_decay, s. `scratch` is overwritten.
  void refresh(std::span<const replica_stats> all, double decay, double seconds,
               std::vector<double>& scratch);

  /// Of a round trip: neither wait nor service; signed.
  double path() const { return path_; }
  /// The median of the smoothed service times; 0 when none is known.
  double service() const { return service_; }
  /// Others' load as reported: its median.
  double others_median() const { return others_median_; }
  /// Of R_i, among so many replicas.
  double load_mean(std::size_t replicas) const {
    return replicas > 0 ? others_mean_ + own_mean(replicas) * own_there() * own_scale_ : 0;
  }
  /// Calls of ours to one of so many that are on the way there or back: the mean.
  double on_the_way(std::size_t replicas) const {
    return replicas > 0 ? own_mean(replicas) * (1 - own_there()) : 0;
  }
  /// How long what is known of a replica lasts, s: who calls seldom would else have forgotten each before its
  /// next turn.
  double memory() const { return memory_; }
  /// The way that every call has: the lower quartile of the replicas' paths, s.
  double path_least() const { return path_least_; }
  /// What one call of ours counts for, >= 1: other routers choose as this one does, so it foretells some of
  /// theirs.
  double own_scale() const { return own_scale_; }
  /// Share of the replicas that have more than one request waiting per worker.
  double hot() const { return hot_; }

 private:
  void learn_scale(double own, double all, double seconds);
  /// Calls of ours that want a worker, to one of so many.
  double own_mean(std::size_t replicas) const {
    return std::max(0., own_total_ - own_suspended_) / static_cast<double>(replicas);
  }
  /// The share of our calls under way that are at their replica.
  double own_there() const { return there_ / under_way_; }

  std::uint32_t own_total_ = 0;
  double own_suspended_ = 0;  // of these, as of the refresh
  double path_ = 0;
  double path_samples_ = 0;
  double path_counted_ = 0;
  double service_ = 0;
  double there_ = 10, under_way_ = 10;  // calls, fading with every answer
  double memory_ = 1;
  double path_least_ = 0;
  double others_median_ = 0;
  double others_mean_ = 0;
  double own_scale_ = 1;
  double scaled_at_ = 0;
  double hot_ = 0;
  double refreshed_ = -1;
};

}  // namespace troupe::balancing
