#include "balancing/policies/c3.hpp"

#include "balancing/policies/pick_min.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_c3() { return std::make_unique<c3>(); }

pick_result c3::pick(const candidates& replicas, const pick_args&, random_source& random) {
  const auto cost_of = [&](replica_index i) {
    const double service_time = replicas.baseline().group_service_time * replicas.relative_service_time(i);
    const double queue = 1 + replicas.load(i);
    return replicas.latency(i) - service_time + queue * queue * queue * service_time;
  };
  return {pick_min(replicas, costs_, random, cost_of)};
}

}  // namespace troupe::balancing
