#include "gateway/tokens.hpp"

#include <cstddef>
#include <map>
#include <sstream>

#include <troupe/principal.hpp>

namespace troupe::gateway {

namespace {

constexpr std::size_t min_token_bytes = 16;

bool equals_in_constant_time(std::string_view left, std::string_view right) {
  if (left.size() != right.size()) return false;
  unsigned difference = 0;
  for (std::size_t i = 0; i < left.size(); ++i)
    difference |= static_cast<unsigned char>(left[i]) ^ static_cast<unsigned char>(right[i]);
  return difference == 0;
}

}  // namespace

tokens tokens::parse(const std::string& text, const std::string& path) {
  tokens parsed;
  std::map<std::string, std::string> principal_by_token;  // the value is empty if principals share the token
  std::istringstream lines(text);
  std::size_t line_number = 0;
  for (std::string line; std::getline(lines, line);) {
    const auto location = path + ", line " + std::to_string(++line_number) + ": ";
    std::istringstream words(line);
    std::string principal, token, extra_word;
    if (!(words >> principal) || principal.starts_with('#')) continue;
    if (!is_external_principal(principal) || !(words >> token) || words >> extra_word ||
        token.size() < min_token_bytes) {
      parsed.errors_.push_back(
          location + "expected client:NAME or operator:NAME, followed by a token of at least 16 characters");
    } else if (auto& owner = principal_by_token.emplace(token, principal).first->second; owner != principal) {
      owner.clear();
      parsed.errors_.push_back(location +
                               "another principal has the same token; give each principal its own token");
    }
  }
  for (const auto& [token, principal] : principal_by_token)
    if (!principal.empty()) parsed.entries_.push_back({principal, token});
  return parsed;
}

std::optional<std::string> tokens::principal_of(std::string_view token) const {
  std::optional<std::string> principal;
  for (const entry& candidate : entries_)
    if (equals_in_constant_time(candidate.token, token)) principal = candidate.principal;
  return principal;
}

std::set<std::string> tokens::ids() const {
  std::set<std::string> all;
  for (const entry& listed : entries_) all.insert(id_of(listed.principal, listed.token));
  return all;
}

}  // namespace troupe::gateway
