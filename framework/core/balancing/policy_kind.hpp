// The names of the built-in load balancing policies. They are declared separately so that option parsing, the
// CLI and the schema compiler do not depend on the implementations.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include <troupe/options/routing.hpp>
#include <troupe/result.hpp>

#include "base/option_list.hpp"

namespace troupe::balancing {

/// The policy names, in enumeration order.
inline constexpr std::array policy_names = {
#define TROUPE_POLICY(name) option_choice{#name, policy_kind::name},
#include "balancing/policies.def"
};

/// Returns all built-in policies, in enumeration order.
std::span<const policy_kind> policy_kinds();

std::string_view to_string(policy_kind value);
/// Parses a policy name. If the name is unknown, returns `invalid_argument` with the valid names and a
/// spelling suggestion.
result<policy_kind> parse_policy_kind(std::string_view text);

}  // namespace troupe::balancing
