#include "balancing/policies/by_load.hpp"

#include "balancing/policies/pick_min.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_by_load() { return std::make_unique<by_load>(); }

pick_result by_load::pick(const candidates& replicas, const pick_args&, random_source& random) {
  return {pick_min(replicas, costs_, random, [&](replica_index i) { return replicas.utilization(i); })};
}

}  // namespace troupe::balancing
