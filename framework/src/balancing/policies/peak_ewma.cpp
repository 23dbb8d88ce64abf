#include "balancing/policies/peak_ewma.hpp"

#include "balancing/policies/p2c.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_peak_ewma() { return std::make_unique<peak_ewma>(); }

pick_result peak_ewma::pick(const candidates& replicas, const pick_args&, random_source& random) {
  return {pick_p2c(replicas, random, [&](replica_index i) { return replicas.latency(i); })};
}

}  // namespace troupe::balancing
