#include <array>
#include <cstddef>

#include "balancing/built_in_policies.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_policy(policy_kind kind) {
  static constexpr std::array factories = {
#define TROUPE_POLICY(name) &make_##name,
#include "balancing/policies.def"
  };
  return factories[static_cast<std::size_t>(kind)]();
}

}  // namespace troupe::balancing
