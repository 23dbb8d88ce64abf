#include "balancing/policies/least_request.hpp"

#include "balancing/policies/p2c.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_least_request() { return std::make_unique<least_request>(); }

pick_result least_request::pick(const candidates& replicas, const pick_args&, random_source& random) {
  return {pick_p2c(replicas, random, [&](replica_index i) { return replicas.local_in_flight(i); })};
}

}  // namespace troupe::balancing
