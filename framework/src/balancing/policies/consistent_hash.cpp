#include "balancing/policies/consistent_hash.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_consistent_hash() { return std::make_unique<consistent_hash>(); }

pick_result consistent_hash::pick(const candidates& among, const pick_args& what, random_source& random) {
  if (!what.key) return without_key_.pick(among, what, random);
  const auto owner = among.owner(*what.key, among.hard_load_bound());
  return owner ? pick_result{*owner} : without_key_.pick(among, what, random);
}

}  // namespace troupe::balancing
