// The services whose handlers wait for a call, which its request names: the outermost first, with blanks
// between, as no service has one in its name. "shop.Front shop.Cart"
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::rpc {

/// A call for which more handlers would wait goes in circles.
inline constexpr std::size_t chain_length_max = 32;

std::size_t chain_length(std::string_view chain);
/// Whose handler makes the call; empty: none does.
std::string_view last_in_chain(std::string_view chain);
bool is_in_chain(std::string_view service, std::string_view chain);
/// For people: "shop.Front -> shop.Cart".
std::string chain_text(std::string_view chain);

}  // namespace troupe::rpc
