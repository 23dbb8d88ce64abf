// Caches the eligible replicas and their load-balancing scores for one kind of call, so that picking a
// replica recomputes only what has changed. There is a cache for each method and, during a canary release,
// for each version that calls are assigned to.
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

#include <troupe/balancing/policy.hpp>
#include <troupe/time.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/lowest_score.hpp"
#include "balancing/replica.hpp"
#include "balancing/score.hpp"

namespace troupe::balancing {

class score_cache {
 public:
  /// The cache aims to recompute each replica's score at least this often. A lower value makes picking a
  /// replica more expensive.
  static constexpr duration max_score_age = 5ms;

  /// Creates a cache for the first attempts of unpinned calls that have the `group`, `subset` and
  /// `version_fits` of `args`. Those two lists must not change while the cache is in use.
  explicit score_cache(const pick_args& args)
      : filter_{.group = args.group, .subset = args.subset, .version_fits = args.version_fits} {}
  /// Returns true if this is the cache for `args`. The lists are compared by address, in O(1).
  bool matches(const pick_args& args) const {
    return args.group == filter_.group && args.subset.data() == filter_.subset.data() &&
           args.version_fits.data() == filter_.version_fits.data();
  }

  std::uint32_t group() const { return filter_.group; }

  /// Forces a rebuild. Call it when a replica's health flags change.
  void invalidate_all() { is_built_ = false; }
  /// The part of a replica's forecast that is out of date.
  enum class change : std::uint8_t { none, load, all };
  /// Marks the score of `replica` to be recomputed by the next `refresh`.
  void invalidate(replica_index replica, change changed = change::all);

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
  /// Recomputes which replicas may be picked (see `filter_eligible`), and their scores. Allocates if replicas
  /// were added.
  /// REQUIRES: the caller ended all expired ejections before it read `ejections`.
  void rebuild(const replica_estimates& estimates, const ejection_state& ejections);

  /// Returns the indices of the replicas that the load balancer may currently pick, in ascending order.
  std::span<const replica_index> eligible() const { return eligible_; }
  bool contains(replica_index replica) const { return positions_[replica] != not_eligible; }
  /// Returns the replica's score, or `excluded_score` if it is not eligible.
  float score(replica_index replica) const {
    return contains(replica) ? scores_[positions_[replica]] : excluded_score;
  }
  /// Returns the estimates from which the replica's score was computed. REQUIRES: `contains(replica)`.
  const forecast& forecast_of(replica_index replica) const { return forecasts_[positions_[replica]]; }
  /// Returns the scores in the order of `eligible`.
  std::span<const float> scores() const { return scores_; }

 private:
  static constexpr std::uint32_t not_eligible = ~std::uint32_t{0};

  void rescore(std::uint32_t position, const replica_estimates& estimates, change changed = change::all);

  pick_args filter_;
  std::vector<replica_index> eligible_;
  std::vector<std::uint32_t> positions_;  // each replica's position in `eligible_`, or `not_eligible`
  std::vector<float> scores_;             // indexed by position
  std::vector<forecast> forecasts_;       // indexed by position
  std::vector<std::uint32_t> dirty_;      // positions whose score must be recomputed, without duplicates
  std::vector<change> changes_;           // indexed by position
  bool is_built_ = false;
  ejection_state ejections_;
  double refreshed_at_ = -1;  // time of the last refresh or rebuild, in seconds
  double rotation_ = 0;       // position in `eligible_` of the round-robin refresh of old scores
};

/// Overwrites `eligible` with the replicas that may take the call described by `args`, in ascending order.
/// Only the best available class of reachable replicas is returned: healthy replicas, then ejected ones, then
/// those already tried, then those on standby, then draining ones. Within that class, only the replicas with
/// the best `version_fit` are returned. O(replicas).
void filter_eligible(const replica_estimates& estimates, const pick_args& args,
                     std::vector<replica_index>& eligible);

}  // namespace troupe::balancing
