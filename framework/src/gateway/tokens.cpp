#include "gateway/tokens.hpp"

#include <cstddef>
#include <map>
#include <sstream>

#include <troupe/base/principal.hpp>

namespace troupe::gateway {

namespace {

constexpr std::size_t token_bytes_min = 16;

bool equals_in_constant_time(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  unsigned differs = 0;
  for (std::size_t i = 0; i < one.size(); ++i)
    differs |= static_cast<unsigned char>(one[i]) ^ static_cast<unsigned char>(other[i]);
  return differs == 0;
}

}  // namespace

tokens tokens::parse(const std::string& text, const std::string& path) {
  tokens parsed;
  std::map<std::string, std::string> principal_by_token;  // empty if two principals share the token
  std::istringstream lines(text);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    const auto place = path + ", line " + std::to_string(++number) + ": ";
    std::istringstream words(line);
    std::string principal, token, surplus;
    if (!(words >> principal) || principal.starts_with('#')) continue;
    if (!is_external_principal(principal) || !(words >> token) || words >> surplus ||
        token.size() < token_bytes_min) {
      parsed.problems_.push_back(place +
                                 "write client:NAME or operator:NAME, and a token of 16 characters or more");
    } else if (auto& owner = principal_by_token.emplace(token, principal).first->second; owner != principal) {
      owner.clear();
      parsed.problems_.push_back(place + "another principal has the same token; give each its own");
    }
  }
  for (const auto& [token, principal] : principal_by_token)
    if (!principal.empty()) parsed.entries_.push_back({principal, token});
  return parsed;
}

std::optional<std::string> tokens::principal_of(std::string_view token) const {
  std::optional<std::string> found;
  for (const entry& each : entries_)
    if (equals_in_constant_time(each.token, token)) found = each.principal;
  return found;
}

}  // namespace troupe::gateway
