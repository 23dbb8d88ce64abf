#include <algorithm>
#include <cmath>

#include <troupe/balancing/candidates.hpp>

#include "balancing/replica_table.hpp"
#include "balancing/score_cache.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

candidates::candidates(const replica_estimates& at, const score_cache& kept, std::vector<float>& scratch)
    : replica_estimates(at), list_(kept.all()), kept_(&kept), scratch_(&scratch), whole_(true) {}

bool candidates::contains(replica_index i) const {
  return whole_ ? cached_score(i) != min_score_index::out : std::binary_search(list_.begin(), list_.end(), i);
}

float candidates::score(replica_index i) const {
  const float kept = cached_score(i);
  return kept == min_score_index::out ? computed_score(i) : kept;
}

float candidates::cached_score(replica_index i) const { return kept_->scores()[i]; }

double candidates::soft_load_bound() const {
  return settings().hash_balance_factor * (baseline().load_mean + 1);
}

double candidates::hard_load_bound() const {
  const double mean = baseline().load_mean + 1;
  return std::max(soft_load_bound(), mean + 4 * std::sqrt(mean));
}

float candidates::lowest_score() const {
  if (whole_) return kept_->scores().lowest();
  float lowest = min_score_index::out;
  for (const replica_index i : list_) lowest = std::min(lowest, score(i));
  return lowest;
}

pick_result candidates::pick_lowest(random_source& random) const {
  const auto tie = static_cast<float>(settings().score_tolerance);
  if (whole_) {
    const min_score_index::drawn found = kept_->scores().draw(tie, random);
    return {found.index, found.runner_up};
  }
  std::vector<float>& scores = *scratch_;
  scores.resize(list_.size());
  float lowest = min_score_index::out;
  for (std::size_t k = 0; k < list_.size(); ++k) {
    scores[k] = score(list_[k]);
    lowest = std::min(lowest, scores[k]);
  }
  std::uint32_t equals = 0;
  for (const float each : scores) equals += each <= lowest + tie;
  std::uint32_t left = random.below(equals);
  pick_result found{list_[0], min_score_index::out};
  for (std::size_t k = 0; k < list_.size(); ++k) {
    if (scores[k] <= lowest + tie && left-- == 0) {
      found.replica = list_[k];
    } else {
      found.runner_up_score = std::min(found.runner_up_score, scores[k]);
    }
  }
  return found;
}

std::optional<replica_index> candidates::owner(std::uint64_t key, double bound) const {
  hash_ring::owners owners = all_replicas().owners_of(key);
  while (const auto i = owners.next())
    if (contains(*i) && load(*i) + 1 <= bound) return i;
  return std::nullopt;
}

}  // namespace troupe::balancing
