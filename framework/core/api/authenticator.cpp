#include <algorithm>

#include <troupe/authenticator.hpp>

#include "api/bearer_token.hpp"
#include "base/strings.hpp"

namespace troupe {

std::string_view authentication_request::header(std::string_view name) const {
  for (const auto& entry : headers)
    if (entry.first.size() == name.size() && strings::to_lower(entry.first) == strings::to_lower(name))
      return entry.second;
  return {};
}

// The header has the form "NAME=VALUE; NAME=VALUE" (RFC 6265, section 4.2.1).
std::string_view authentication_request::cookie(std::string_view name) const {
  for (auto rest = header("Cookie"); !rest.empty();) {
    auto pair = strings::take_until(rest, ';');
    pair.remove_prefix(std::min(pair.find_first_not_of(' '), pair.size()));
    if (pair.starts_with(name) && pair.substr(name.size()).starts_with('='))
      return pair.substr(name.size() + 1);
  }
  return {};
}

std::string_view authentication_request::bearer_token() const {
  return parse_bearer_token(header("Authorization"));
}

// Schemes are case-insensitive (RFC 9110, section 11.1).
std::string_view parse_bearer_token(std::string_view authorization) {
  constexpr std::string_view scheme = "bearer ";
  if (strings::to_lower(authorization.substr(0, scheme.size())) != scheme) return {};
  return authorization.substr(scheme.size());
}

}  // namespace troupe
