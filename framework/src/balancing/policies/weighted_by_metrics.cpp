#include "balancing/policies/weighted_by_metrics.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_weighted_by_metrics() { return std::make_unique<weighted_by_metrics>(); }

pick_result weighted_by_metrics::pick(const candidates& among, const pick_args&, random_source&) {
  const auto weight = [&](replica_index i) {
    return among.capacity(i) * among.success_rate(i) / among.relative_service_time(i);
  };
  return {turns_.take(among, weight)};
}

}  // namespace troupe::balancing
