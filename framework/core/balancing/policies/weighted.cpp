#include "balancing/policies/weighted.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_weighted() { return std::make_unique<weighted>(); }

pick_result weighted::pick(const candidates& replicas, const pick_args&, random_source&) {
  return {scheduler_.pick(replicas, [&](replica_index i) { return replicas.info(i).weight; })};
}

}  // namespace troupe::balancing
