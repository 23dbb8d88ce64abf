#include "base/rpc/call_chain.hpp"

#include <algorithm>

#include "base/strings.hpp"

namespace troupe::rpc {

std::size_t chain_length(std::string_view chain) {
  return chain.empty() ? 0 : static_cast<std::size_t>(std::count(chain.begin(), chain.end(), ' ')) + 1;
}

std::string_view last_in_chain(std::string_view chain) { return chain.substr(chain.rfind(' ') + 1); }

bool is_in_chain(std::string_view service, std::string_view chain) {
  while (!chain.empty())
    if (strings::take_until(chain, ' ') == service) return true;
  return false;
}

std::string format_chain(std::string_view chain) { return strings::join(strings::split(chain, " "), " -> "); }

}  // namespace troupe::rpc
