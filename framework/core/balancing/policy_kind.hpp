// The names of the built-in load balancing policies. They are declared separately so that option parsing, the
// CLI and the schema compiler do not depend on the implementations.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include <troupe/options/routing.hpp>
#include <troupe/result.hpp>

#include "base/option_list.hpp"

namespace troupe::balancing {

/// The policy names, in enumeration order.
inline constexpr std::array policy_names = {
    option_choice{"dynamic_score", policy_kind::dynamic_score},
    option_choice{"by_load", policy_kind::by_load},
    option_choice{"by_latency", policy_kind::by_latency},
    option_choice{"by_success_rate", policy_kind::by_success_rate},
    option_choice{"round_robin", policy_kind::round_robin},
    option_choice{"weighted", policy_kind::weighted},
    option_choice{"weighted_by_metrics", policy_kind::weighted_by_metrics},
    option_choice{"least_request", policy_kind::least_request},
    option_choice{"consistent_hash", policy_kind::consistent_hash},
};

std::string_view to_string(policy_kind value);
/// Parses a policy name. If the name is unknown, returns `invalid_argument` with the valid names and a
/// spelling suggestion.
result<policy_kind> parse_policy_kind(std::string_view text);

}  // namespace troupe::balancing
