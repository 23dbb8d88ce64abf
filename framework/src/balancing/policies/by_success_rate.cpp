#include "balancing/policies/by_success_rate.hpp"

#include <algorithm>
#include <limits>

namespace troupe::balancing {

std::unique_ptr<policy> make_by_success_rate() { return std::make_unique<by_success_rate>(); }

pick_result by_success_rate::pick(const candidates& among, const pick_args& what, random_source& random) {
  failing_.resize(among.size());
  double least = std::numeric_limits<double>::infinity();
  for (std::size_t k = 0; k < among.size(); ++k) {
    const replica_index i = among[k];
    if (among.needs_trial(i)) return {i};
    failing_[k] = 1 - among.success_rate(i) + (among.is_deprioritized(i) ? 1 : 0);
    least = std::min(least, failing_[k]);
  }
  equals_.reserve(among.size());
  equals_.clear();
  for (std::size_t k = 0; k < among.size(); ++k)
    if (failing_[k] <= least + among.settings().score_tolerance) equals_.push_back(among[k]);
  return among_equals_.pick(among.subset(equals_), what, random);
}

}  // namespace troupe::balancing
