#include "balancing/policies/least_loaded.hpp"

#include "balancing/policies/p2c.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_least_loaded() { return std::make_unique<least_loaded>(); }

preference least_loaded::pick(const candidates& among, const request&, random_source& random) {
  return {pick_p2c(among, random, [&](replica_index i) { return among.fullness(i); })};
}

}  // namespace troupe::balancing
