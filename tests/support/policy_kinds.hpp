// The built-in load-balancing policies, for tests that cover each of them.
#pragma once

#include <vector>

#include "balancing/policy_kind.hpp"

namespace troupe::balancing {

inline std::vector<policy_kind> policy_kinds() {
  std::vector<policy_kind> kinds;
  for (const auto& choice : policy_names) kinds.push_back(static_cast<policy_kind>(choice.value));
  return kinds;
}

}  // namespace troupe::balancing
