// What a policy is shown: the replicas that one pick may choose among, and what is expected of each.
//
// Who is unreachable, ejected, draining or was tried before is left out already, as long as anybody else is
// there. A policy reads, and returns its preference; nothing that it calls changes anything.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <troupe/balancing/replica_estimates.hpp>
#include <troupe/base/random.hpp>

namespace troupe::balancing {

class score_cache;

/// What a policy answers.
struct pick_result {
  replica_index replica = 0;  // one of the candidates
  float runner_up_score = 0;  // the lowest S of the others, where it looked at it; else 0
};

/// Ascending indices, at least one. The quantities are those of replica_estimates.hpp.
class candidates : public replica_estimates {
 public:
  /// All on the list, or the part of all replicas that `narrow` found. `scratch` holds scores during a draw.
  candidates(const replica_estimates& at, const score_cache& kept, std::vector<float>& scratch);
  candidates(const replica_estimates& at, const score_cache& kept, std::span<const replica_index> narrowed,
             std::vector<float>& scratch)
      : replica_estimates(at), list_(narrowed), kept_(&kept), scratch_(&scratch), whole_(false) {}

  /// Some of these. REQUIRES: at least one; `some` outlives what is returned, and is ascending where
  /// `contains` or `owner` is asked.
  candidates subset(std::span<const replica_index> some) const { return {*this, *kept_, some, *scratch_}; }

  std::uint32_t size() const { return static_cast<std::uint32_t>(list_.size()); }
  bool empty() const { return list_.empty(); }
  replica_index operator[](std::size_t n) const { return list_[n]; }
  std::span<const replica_index>::iterator begin() const { return list_.begin(); }
  std::span<const replica_index>::iterator end() const { return list_.end(); }
  /// O(1) where all that may be picked are candidates, else O(log size).
  bool contains(replica_index i) const;

  // --- Scores ---

  /// S, as old as score_cache.hpp lets it be; -1: it wants a trial, which comes before all scores.
  float score(replica_index i) const;
  /// The same; min_score_index::out for who is not on the list of all that may be picked.
  float cached_score(replica_index i) const;
  /// The lowest S; -1: one wants a trial. O(size / 64) where all that may be picked are candidates.
  float lowest_score() const;
  /// One with a score within options::score_tolerance of the lowest, uniformly, and the best of the others.
  /// As `lowest_score`.
  pick_result pick_lowest(random_source& random) const;

  // --- Keys ---

  /// Who of them has the key, or had it if those before were not too full: R_i + 1 is at most `bound`.
  /// Nothing when all are too full. O(1).
  std::optional<replica_index> owner(std::uint64_t key, double bound) const;
  /// The bound where a key is a wish: hash_balance_factor times the mean.
  double soft_load_bound() const;
  /// The bound where the key decides: also what chance alone brings a replica to (four standard deviations of
  /// as many independent requests). Who moves leaves behind what the owner knows of it, and two requests at
  /// once are no reason for that.
  double hard_load_bound() const;

 private:
  std::span<const replica_index> list_;
  const score_cache* kept_;
  std::vector<float>* scratch_;
  bool whole_;  // the list is the kept one
};

}  // namespace troupe::balancing
