#include "balancing/policies/maglev.hpp"

#include "balancing/replica_table.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_maglev() { return std::make_unique<maglev>(); }

void maglev::build(const replica_table& everyone) {
  members_.clear();
  for (replica_index i = 0; i < everyone.size(); ++i)
    if (!everyone.is(i, health_flag::absent)) members_.push_back({everyone.hash(i), i});
  table_.build(members_);
  generation_ = everyone.generation();
}

pick_result maglev::pick(const candidates& among, const pick_args& what, random_source& random) {
  if (!what.key) return otherwise_.pick(among, what, random);
  if (table_.empty() || generation_ != among.all_replicas().generation()) build(among.all_replicas());
  const double bound = among.hard_load_bound();
  for (std::uint32_t nth = 0; nth < hash_ring::probes; ++nth) {
    const replica_index i = table_.owner(*what.key, nth);
    if (among.contains(i) && among.load(i) + 1 <= bound) return {i};
  }
  return otherwise_.pick(among, what, random);
}

}  // namespace troupe::balancing
