// Caches the eligible replicas for one method and their load-balancing scores, so that picking a replica
// recomputes only what has changed.
//
// After a replica's statistics change, the next pick recomputes its score. Scores also drift with time, so
// each pick recomputes a few others in round-robin order, aiming to keep all of them younger than
// `max_score_age`. A pick refreshes at most 64 scores in this way, so scores can get older if there are many
// replicas and few picks. The cache is rebuilt after a second without a pick, and whenever a health flag or
// an ejection changes.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/balancing/pick_args.hpp>
#include <troupe/balancing/replica.hpp>
#include <troupe/balancing/replica_estimates.hpp>
#include <troupe/base/time.hpp>

#include "balancing/min_score_index.hpp"

namespace troupe::balancing {

class score_cache {
 public:
  /// The cache aims to recompute each replica's score at least this often. A lower value makes picking a
  /// replica more expensive.
  static constexpr duration max_score_age = 5ms;

  /// Forces a rebuild. Call it when a replica is added or removed, or when its health flags change.
  void invalidate_all() { is_built_ = false; }
  /// Marks the score of `replica` to be recomputed by the next `refresh`.
  void invalidate(replica_index replica);

  /// The state of outlier detection that the cache was built from: its version, and the time at which the
  /// next ejection ends.
  struct ejection_state {
    std::uint64_t version = 0;
    time_point next_expiry = never;
  };
  /// Returns true if the list of eligible replicas is still valid. If it is not, call `rebuild`.
  bool is_valid(double now_seconds, std::uint64_t ejection_version, time_point now) const;
  /// Recomputes the scores that were invalidated. Because scores drift with time, it also recomputes some
  /// others in round-robin order; their number grows with the elapsed time. REQUIRES: `is_valid` returned
  /// true.
  void refresh(const replica_estimates& estimates);
  /// Recomputes which replicas may be picked, and their scores. These are the reachable replicas that are
  /// healthy or, if there are none, the ejected ones or, failing that, the draining ones. Allocates if
  /// replicas were added.
  /// REQUIRES: the caller ended all expired ejections before it read `ejections`.
  void rebuild(const replica_estimates& estimates, const ejection_state& ejections);

  /// Returns the indices of the replicas that the load balancer may currently pick, in ascending order.
  std::span<const replica_index> eligible() const { return eligible_; }
  /// Returns the scores by replica index. Replicas that are not eligible have the score
  /// `min_score_index::excluded`.
  const min_score_index& scores() const { return scores_; }

 private:
  void collect_eligible(const replica_estimates& estimates);

  std::vector<replica_index> eligible_;
  min_score_index scores_;
  std::vector<replica_index> dirty_;  // replicas whose score must be recomputed, without duplicates
  std::vector<std::uint8_t> is_dirty_;
  bool is_built_ = false;
  ejection_state ejections_;
  double refreshed_at_ = -1;  // time of the last refresh or rebuild, in seconds
  double rotation_ = 0;       // position in `eligible_` of the round-robin refresh of old scores
};

/// Overwrites `eligible` with the replicas for a call that is pinned to a node, is limited to a subset,
/// prefers a version, or has already tried some replicas. Only the best available class is returned: healthy
/// replicas, then ejected ones, then those already tried, then those on standby, then draining ones. Within
/// that class, only the replicas with the best `version_fit` are returned. The result is in ascending order
/// if `args.subset` is.
void filter_eligible(const replica_estimates& estimates, const pick_args& args,
                     std::vector<replica_index>& eligible);

}  // namespace troupe::balancing
