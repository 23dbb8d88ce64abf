#include "balancing/policies/dynamic_score.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_dynamic_score() { return std::make_unique<dynamic_score>(); }

pick_result dynamic_score::pick(const candidates& replicas, const pick_args& args, random_source& random) {
  if (args.key) {
    const options& settings = replicas.settings();
    if (const auto owner = replicas.owner(*args.key, replicas.soft_load_bound())) {
      const double lowest = replicas.lowest_score();
      const double score_gap = replicas.score(*owner) - lowest;
      if (lowest < 0 || score_gap <= settings.weight.affinity + settings.score_tolerance) return {*owner};
    }
  }
  return replicas.pick_lowest(random);
}

}  // namespace troupe::balancing
