#include "balancing/policies/round_robin.hpp"

#include <algorithm>

namespace troupe::balancing {

std::unique_ptr<policy> make_round_robin() { return std::make_unique<round_robin>(); }

pick_result round_robin::pick(const candidates& replicas, const pick_args&, random_source&) {
  const auto found = std::lower_bound(replicas.begin(), replicas.end(), next_);
  const replica_index picked = found == replicas.end() ? replicas[0] : *found;
  next_ = picked + 1;
  return {picked};
}

}  // namespace troupe::balancing
