#include "balancing/policies/dynamic_score.hpp"

#include <algorithm>

#include "balancing/replica_table.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_dynamic_score() { return std::make_unique<dynamic_score>(); }

pick_result dynamic_score::pick(const candidates& replicas, const pick_args& args, random_source& random) {
  if (args.key) {
    const options& settings = replicas.settings();
    if (const auto owner = replicas.owner(*args.key, replicas.soft_load_bound())) {
      // Distance does not count against the owner, so that callers in all zones agree on it.
      const auto score_without_zone = [&, &zone_terms = replicas.baseline().zone_terms](replica_index i) {
        const auto distance_index = static_cast<std::size_t>(replicas.all_replicas().distance_to(i));
        return replicas.score(i) - settings.weight.zone * zone_terms[distance_index];
      };
      double lowest = score_without_zone(*owner);
      for (const replica_index i : replicas) lowest = std::min(lowest, score_without_zone(i));
      const double score_gap = score_without_zone(*owner) - lowest;
      if (lowest < 0 || score_gap <= settings.weight.affinity + settings.score_tolerance) return {*owner};
    }
  }
  return replicas.pick_lowest(random);
}

}  // namespace troupe::balancing
