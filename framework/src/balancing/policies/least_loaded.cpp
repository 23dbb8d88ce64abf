#include "balancing/policies/least_loaded.hpp"

#include "balancing/policies/p2c.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_least_loaded() { return std::make_unique<least_loaded>(); }

pick_result least_loaded::pick(const candidates& replicas, const pick_args&, random_source& random) {
  return {pick_p2c(replicas, random, [&](replica_index i) { return replicas.utilization(i); })};
}

}  // namespace troupe::balancing
