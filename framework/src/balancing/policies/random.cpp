#include "balancing/policies/random.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_random() { return std::make_unique<uniform_random>(); }

pick_result uniform_random::pick(const candidates& replicas, const pick_args&, random_source& random) {
  return {replicas[random.below(replicas.size())]};
}

}  // namespace troupe::balancing
