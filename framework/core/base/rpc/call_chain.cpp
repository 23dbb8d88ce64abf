#include "base/rpc/call_chain.hpp"

#include <algorithm>

namespace troupe::rpc {

std::size_t chain_length(std::string_view chain) {
  return chain.empty() ? 0 : static_cast<std::size_t>(std::count(chain.begin(), chain.end(), ' ')) + 1;
}

std::string_view last_in_chain(std::string_view chain) { return chain.substr(chain.rfind(' ') + 1); }

bool is_in_chain(std::string_view service, std::string_view chain) {
  while (!chain.empty()) {
    const auto end = std::min(chain.find(' '), chain.size());
    if (chain.substr(0, end) == service) return true;
    chain.remove_prefix(std::min(end + 1, chain.size()));
  }
  return false;
}

std::string format_chain(std::string_view chain) {
  std::string text;
  for (const char c : chain) c == ' ' ? void(text += " -> ") : text.push_back(c);
  return text;
}

}  // namespace troupe::rpc
