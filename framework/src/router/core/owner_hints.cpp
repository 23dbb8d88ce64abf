#include "router/core/owner_hints.hpp"

namespace troupe::router {

node_id owner_hints::of(std::uint64_t key, const balancing::replica_set& among) {
  const auto which = sharding::shard_of(key);
  auto& hint = by_shard_[which];
  if (hint) return *hint;
  double most = 0;
  for (balancing::replica_index i = 0; i < among.size(); ++i) {
    if (among.is(i, balancing::health_flag::absent)) continue;
    const auto& facts = among.facts(i);
    if (const auto offered = sharding::bid({facts.node, facts.weight}, which); offered > most)
      hint = facts.node, most = offered;
  }
  return hint.value_or(node_id{});
}

void owner_hints::note(std::uint64_t key, node_id owner) { by_shard_[sharding::shard_of(key)] = owner; }

}  // namespace troupe::router
