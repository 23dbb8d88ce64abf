#include "balancing/policies/weighted.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_weighted() { return std::make_unique<weighted>(); }

pick_result weighted::pick(const candidates& among, const pick_args&, random_source&) {
  return {turns_.take(among, [&](replica_index i) { return among.info(i).weight; })};
}

}  // namespace troupe::balancing
