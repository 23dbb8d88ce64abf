#include "balancing/policies/round_robin.hpp"

#include <algorithm>

namespace troupe::balancing {

std::unique_ptr<policy> make_round_robin() { return std::make_unique<round_robin>(); }

pick_result round_robin::pick(const candidates& replicas, const pick_args& args, random_source&) {
  replica_index& next = next_[args.version_group % next_.size()];
  const auto found = std::lower_bound(replicas.begin(), replicas.end(), next);
  const replica_index picked = found == replicas.end() ? replicas[0] : *found;
  next = picked + 1;
  return {picked};
}

}  // namespace troupe::balancing
