#include "balancing/policies/maglev.hpp"

#include "balancing/replica_table.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_maglev() { return std::make_unique<maglev>(); }

void maglev::rebuild_table(const replica_table& all_replicas) {
  members_.clear();
  for (replica_index i = 0; i < all_replicas.size(); ++i)
    if (!all_replicas.has_flag(i, health_flag::absent)) members_.push_back({all_replicas.hash(i), i});
  table_.build(members_);
  built_version_ = all_replicas.version();
}

pick_result maglev::pick(const candidates& replicas, const pick_args& args, random_source& random) {
  if (!args.key) return fallback_.pick(replicas, args, random);
  if (table_.empty() || built_version_ != replicas.all_replicas().version())
    rebuild_table(replicas.all_replicas());
  const double bound = replicas.hard_load_bound();
  for (std::uint32_t rank = 0; rank < hash_ring::probes; ++rank) {
    const replica_index i = table_.owner(*args.key, rank);
    if (replicas.contains(i) && replicas.load(i) + 1 <= bound) return {i};
  }
  return fallback_.pick(replicas, args, random);
}

}  // namespace troupe::balancing
