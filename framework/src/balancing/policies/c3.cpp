#include "balancing/policies/c3.hpp"

#include "balancing/policies/pick_min.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_c3() { return std::make_unique<c3>(); }

pick_result c3::pick(const candidates& among, const pick_args&, random_source& random) {
  const auto burden = [&](replica_index i) {
    const double service = among.baseline().base * among.relative_service_time(i);
    const double queue = 1 + among.load(i);
    return among.latency(i) - service + queue * queue * queue * service;
  };
  return {pick_min(among, burdens_, random, burden)};
}

}  // namespace troupe::balancing
