#include "balancing/policies/dynamic_score.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_dynamic_score() { return std::make_unique<dynamic_score>(); }

pick_result dynamic_score::pick(const candidates& among, const pick_args& what, random_source& random) {
  if (what.key) {
    const options& settings = among.settings();
    if (const auto owner = among.owner(*what.key, among.soft_load_bound())) {
      const double lowest = among.lowest_score();
      const double dearer = among.score(*owner) - lowest;
      if (lowest < 0 || dearer <= settings.weight.affinity + settings.score_tolerance) return {*owner};
    }
  }
  return among.pick_lowest(random);
}

}  // namespace troupe::balancing
