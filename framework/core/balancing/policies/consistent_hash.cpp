#include "balancing/policies/consistent_hash.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_consistent_hash() { return std::make_unique<consistent_hash>(); }

pick_result consistent_hash::pick(const candidates& replicas, const pick_args& args, random_source& random) {
  if (!args.key) return fallback_.pick(replicas, args, random);
  const auto owner = replicas.owner(*args.key, replicas.hard_load_bound());
  return owner ? pick_result{*owner} : fallback_.pick(replicas, args, random);
}

}  // namespace troupe::balancing
