// The factories of the built-in load balancing policies. To add a policy, add a header and a source file
// named after it, a line in policies.def, and an enumerator of `policy_kind`.
#pragma once

#include <memory>

#include <troupe/balancing/policy.hpp>

#include "balancing/score.hpp"

namespace troupe::balancing {

#define TROUPE_POLICY(name) std::unique_ptr<policy> make_##name();
#include "balancing/policies.def"

}  // namespace troupe::balancing
