#include "balancing/policies/by_latency.hpp"

#include "balancing/policies/pick_min.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_by_latency() { return std::make_unique<by_latency>(); }

pick_result by_latency::pick(const candidates& replicas, const pick_args&, random_source& random) {
  const double cost_floor = to_seconds(replicas.settings().cost_floor);
  return {
      pick_min(replicas, costs_, random, [&](replica_index i) { return replicas.latency(i) + cost_floor; })};
}

}  // namespace troupe::balancing
