#include "balancing/policies/random_two_choices.hpp"

#include "balancing/policies/p2c.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_random_two_choices() { return std::make_unique<random_two_choices>(); }

preference random_two_choices::pick(const candidates& among, const request&, random_source& random) {
  return {pick_p2c(among, random, [&](replica_index i) { return among.own_in_flight(i); })};
}

}  // namespace troupe::balancing
