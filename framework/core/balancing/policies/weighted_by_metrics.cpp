#include "balancing/policies/weighted_by_metrics.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_weighted_by_metrics() { return std::make_unique<weighted_by_metrics>(); }

pick_result weighted_by_metrics::pick(const candidates& replicas, const pick_args&, random_source&) {
  const auto weight = [&](replica_index i) {
    return replicas.capacity(i) * replicas.success_rate(i) / replicas.relative_service_time(i);
  };
  return {scheduler_.pick(replicas, weight)};
}

}  // namespace troupe::balancing
