#include "balancing/policies/round_robin.hpp"

#include <algorithm>

namespace troupe::balancing {

std::unique_ptr<policy> make_round_robin() { return std::make_unique<round_robin>(); }

pick_result round_robin::pick(const candidates& among, const pick_args&, random_source&) {
  const auto found = std::lower_bound(among.begin(), among.end(), next_);
  const replica_index picked = found == among.end() ? among[0] : *found;
  next_ = picked + 1;
  return {picked};
}

}  // namespace troupe::balancing
