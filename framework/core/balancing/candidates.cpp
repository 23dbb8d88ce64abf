#include <algorithm>
#include <cmath>

#include <troupe/balancing/policy.hpp>

#include "balancing/lowest_score.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/score.hpp"
#include "balancing/score_cache.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

candidates::candidates(const replica_estimates& estimates, const score_cache& cache,
                       std::vector<float>& scratch)
    : replica_estimates(estimates),
      indices_(cache.eligible()),
      cache_(&cache),
      scratch_(&scratch),
      is_full_list_(true) {}

bool candidates::contains(replica_index i) const {
  return is_full_list_ ? cache_->contains(i) : std::binary_search(indices_.begin(), indices_.end(), i);
}

float candidates::score(replica_index i) const {
  return cache_->contains(i) ? cache_->score(i) : computed_score(i, forecast_of(i));
}

double candidates::soft_load_bound() const {
  return settings().hash_balance_factor * (baseline().mean_load + 1);
}

double candidates::hard_load_bound() const {
  const double mean = baseline().mean_load + 1;
  return std::max(soft_load_bound(), mean + 4 * std::sqrt(mean));
}

std::span<const float> candidates::scores() const {
  if (is_full_list_) return cache_->scores();
  scratch_->clear();
  scratch_->reserve(all_replicas().size());  // so that a later, longer list does not allocate
  for (const replica_index i : indices_) scratch_->push_back(score(i));
  return *scratch_;
}

pick_result candidates::pick_lowest(random_source& random) const {
  const auto best = draw_lowest(scores(), static_cast<float>(settings().score_tolerance), random);
  return {indices_[best.index], best.runner_up};
}

std::optional<replica_index> candidates::owner(std::uint64_t key, double bound) const {
  return all_replicas().highest_ranked(key, indices_, [&](replica_index i) { return load(i) + 1 <= bound; });
}

}  // namespace troupe::balancing
