#include "balancing/policies/peak_ewma.hpp"

#include "balancing/policies/p2c.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_peak_ewma() { return std::make_unique<peak_ewma>(); }

pick_result peak_ewma::pick(const candidates& among, const pick_args&, random_source& random) {
  return {pick_p2c(among, random, [&](replica_index i) { return among.latency(i); })};
}

}  // namespace troupe::balancing
