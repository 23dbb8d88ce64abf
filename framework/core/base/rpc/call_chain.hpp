// Call chains, which are used to detect call cycles. Each request lists the upstream services whose handlers
// are waiting for it, outermost first and separated by spaces: "shop.Front shop.Cart". Service names cannot
// contain spaces.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/strings.hpp"

namespace troupe::rpc {

/// A call with a longer chain is assumed to be part of a cycle and fails.
inline constexpr std::size_t max_chain_length = 32;

inline std::size_t chain_length(std::string_view chain) {
  return chain.empty() ? 0 : static_cast<std::size_t>(std::ranges::count(chain, ' ')) + 1;
}

/// Returns the service whose handler made the call, or an empty string if the call did not come from a
/// handler.
inline std::string_view last_in_chain(std::string_view chain) { return chain.substr(chain.rfind(' ') + 1); }

inline bool is_in_chain(std::string_view service, std::string_view chain) {
  while (!chain.empty())
    if (strings::take_until(chain, ' ') == service) return true;
  return false;
}

/// Formats a chain for display: "shop.Front -> shop.Cart".
inline std::string format_chain(std::string_view chain) {
  return strings::join(strings::split(chain, " "), " -> ");
}

}  // namespace troupe::rpc
