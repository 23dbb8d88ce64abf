#include "balancing/policies/by_success_rate.hpp"

#include <algorithm>
#include <limits>

namespace troupe::balancing {

std::unique_ptr<policy> make_by_success_rate() { return std::make_unique<by_success_rate>(); }

pick_result by_success_rate::pick(const candidates& replicas, const pick_args& args, random_source& random) {
  failure_rates_.resize(replicas.size());
  double min_failure_rate = std::numeric_limits<double>::infinity();
  for (std::size_t k = 0; k < replicas.size(); ++k) {
    const replica_index i = replicas[k];
    if (replicas.needs_trial(i)) return {i};
    failure_rates_[k] = 1 - replicas.success_rate(i) + (replicas.is_deprioritized(i) ? 1 : 0);
    min_failure_rate = std::min(min_failure_rate, failure_rates_[k]);
  }
  tied_.reserve(replicas.size());
  tied_.clear();
  for (std::size_t k = 0; k < replicas.size(); ++k)
    if (failure_rates_[k] <= min_failure_rate + replicas.settings().score_tolerance)
      tied_.push_back(replicas[k]);
  return tie_breaker_.pick(replicas.subset(tied_), args, random);
}

}  // namespace troupe::balancing
