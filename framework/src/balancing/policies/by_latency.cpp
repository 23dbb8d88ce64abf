#include "balancing/policies/by_latency.hpp"

#include "balancing/policies/pick_min.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_by_latency() { return std::make_unique<by_latency>(); }

pick_result by_latency::pick(const candidates& among, const pick_args&, random_source& random) {
  const double floor = to_seconds(among.settings().cost_floor);
  return {pick_min(among, burdens_, random, [&](replica_index i) { return among.latency(i) + floor; })};
}

}  // namespace troupe::balancing
