// Call chains, which are used to detect call cycles. Each request lists the upstream services whose handlers
// are waiting for it, outermost first and separated by spaces: "shop.Front shop.Cart". Service names cannot
// contain spaces.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::rpc {

/// A call with a longer chain is assumed to be part of a cycle and fails.
inline constexpr std::size_t max_chain_length = 32;

std::size_t chain_length(std::string_view chain);
/// Returns the service whose handler made the call, or an empty string if the call did not come from a
/// handler.
std::string_view last_in_chain(std::string_view chain);
bool is_in_chain(std::string_view service, std::string_view chain);
/// Formats a chain for display: "shop.Front -> shop.Cart".
std::string format_chain(std::string_view chain);

}  // namespace troupe::rpc
