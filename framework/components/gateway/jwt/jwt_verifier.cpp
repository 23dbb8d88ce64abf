#include "gateway/jwt/jwt_verifier.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/glob.hpp"
#include "base/strings.hpp"
#include "gateway/http/base64.hpp"
#include "gateway/jwt/json_member.hpp"

namespace troupe::gateway {

namespace {

/// Claims that are nested deeper than this are skipped.
constexpr int max_claim_depth = 8;
/// Caps a token's remaining lifetime, so that it fits into a `duration`.
constexpr duration max_token_lifetime = std::chrono::hours(24 * 365);

error invalid_token(const std::string& reason) { return {code::unauthenticated, "invalid JWT: " + reason}; }

/// Decodes one part of a token. The result is not an object if the part is malformed.
nlohmann::json decode_part(std::string_view part) {
  return nlohmann::json::parse(decode_base64(std::string(part)).value_or(""), nullptr, false);
}

nlohmann::json decode_claims(std::string_view token) {
  const auto after_header = token.substr(token.find('.') + 1);
  return decode_part(after_header.substr(0, after_header.find('.')));
}

/// Returns the name of the option that holds the issuer's setting `key`.
std::string option_with(const char* key, const jwt_issuer& config) {
  return std::string("gateway.jwt.") + (config.name.empty() ? key : "other_issuers");
}

/// The header's members "jwk", "jku" and "x5u" are never read, because a token must not choose its own key.
result<std::string> check_signature(std::string_view token, const key_set& keys, const jwt_issuer& config) {
  const auto header = decode_part(token.substr(0, token.find('.')));
  if (!header.is_object()) return invalid_token("its header is not a base64url-encoded JSON object");
  const auto algorithm = string_member(header, "alg");
  if (std::ranges::count(config.algorithms, algorithm) == 0)
    return invalid_token("its algorithm is not listed in " + option_with("algorithms", config));
  if (header.contains("crit")) return invalid_token("its header requires an extension ('crit')");
  return keys.verify(token, algorithm, string_member(header, "kid"));
}

/// Checks "exp" and "nbf", and returns the time for which the token stays valid.
result<duration> check_lifetime(const nlohmann::json& claims, duration now) {
  constexpr duration clock_skew = 30s;  // the tolerance for both claims
  const auto expiry = claims.find("exp"), start = claims.find("nbf");
  if (expiry == claims.end() || !expiry->is_number()) return invalid_token("it has no expiry time ('exp')");
  const auto seconds_left = expiry->get<double>() - to_seconds(now - clock_skew);
  if (seconds_left <= 0) return invalid_token("it has expired; get a new token");
  if (start != claims.end() && (!start->is_number() || start->get<double>() > to_seconds(now + clock_skew)))
    return invalid_token("it is not valid yet ('nbf')");
  return from_seconds(std::min(seconds_left, to_seconds(max_token_lifetime)));
}

/// Calls `visit(name, text)` for each string, number and boolean in the claim `name`, whose value is `value`.
template <class Visit>
void flatten_claim(const std::string& name, const nlohmann::json& value, int depth, const Visit& visit) {
  if (depth > max_claim_depth) return;
  if (value.is_object()) {
    for (const auto& member : value.items())
      flatten_claim(name + "." + member.key(), member.value(), depth + 1, visit);
  } else if (value.is_array()) {
    for (const auto& element : value) flatten_claim(name, element, depth + 1, visit);
  } else if (value.is_string() && (name == "scope" || name == "scp")) {
    // OAuth scopes are a list that is separated by spaces (RFC 8693, section 4.2).
    for (const auto& scope : strings::split(value.get_ref<const std::string&>(), " ")) visit(name, scope);
  } else if (!value.is_null()) {
    visit(name, value.is_string() ? value.get<std::string>() : value.dump());
  }
}

/// Splits an entry of the option `gateway.jwt.metadata` into the key and the claim's name.
std::pair<std::string_view, std::string_view> split_mapping(std::string_view entry) {
  return {entry.substr(0, entry.find('=')), entry.substr(entry.find('=') + 1)};
}

/// Returns a subject that no other issuer's user has. Both of its ends are marked, so that it matches neither
/// "user:*@shop.example" nor "user:staff-*".
result<std::string> unique_subject(const std::string& claimed, const jwt_issuer& config) {
  if (!config.name.empty() && !claimed.empty()) return config.name + "(" + claimed + ")";
  for (const auto& entry : config.other_issuers)
    if (const auto name = entry.substr(0, entry.find(':')); claimed.starts_with(name + "("))
      return invalid_token("its subject is reserved for '" + name + "' in gateway.jwt.other_issuers");
  return claimed;
}

result<verified_jwt> read_claims(const nlohmann::json& claims, const jwt_issuer& config) {
  auto subject = unique_subject(std::string(string_member(claims, "sub")), config);
  if (!subject) return subject.error();
  end_user user(*std::move(subject), config.issuer);
  verified_jwt verified;
  const auto add_value = [&](const std::string& name, const std::string& text) {
    for (const auto& entry : config.metadata)
      if (const auto [key, claim] = split_mapping(entry);
          claim == name &&
          std::ranges::count(verified.metadata, key, &end_user::claim_list::value_type::first) == 0)
        verified.metadata.emplace_back(key, text);
    const auto selects = [&](const std::string& pattern) { return glob_matches(pattern, name); };
    if (name != "sub" && name != "iss" && user.bytes() <= end_user::max_bytes &&
        std::ranges::any_of(config.claims, selects))
      user.add_claim(name, text);
  };
  for (const auto& member : claims.items()) flatten_claim(member.key(), member.value(), 0, add_value);
  if (const auto valid = user.validate(); !valid)
    return invalid_token(valid.error().message + (user.bytes() > end_user::max_bytes
                                                      ? " (" + option_with("claims", config) + ")"
                                                      : ""));
  verified.user = std::move(user);
  return verified;
}

}  // namespace

bool looks_like_jwt(std::string_view token) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.";
  return std::ranges::count(token, '.') == 2 && token.find_first_not_of(alphabet) == std::string_view::npos;
}

std::string claimed_issuer(std::string_view token) {
  return std::string(string_member(decode_claims(token), "iss"));
}

result<verified_jwt> verify_jwt(std::string_view token, const key_set& keys, const jwt_issuer& config,
                                duration now) {
  if (!looks_like_jwt(token)) return invalid_token("it does not have three base64url-encoded parts");
  const auto signing_key = check_signature(token, keys, config);
  // An unknown key is reported last, so that a token that no key could make valid does not wait for one.
  if (!signing_key && signing_key.error().code != code::not_found) return signing_key.error();
  const auto claims = decode_claims(token);
  if (!claims.is_object()) return invalid_token("its payload is not a base64url-encoded JSON object");
  if (string_member(claims, "iss") != config.issuer)
    return invalid_token("its issuer is neither gateway.jwt.issuer nor in gateway.jwt.other_issuers");
  const auto is_addressed = [&](const std::string& audience) {
    return member_contains(claims, "aud", audience);
  };
  if (std::ranges::none_of(config.audiences, is_addressed))
    return invalid_token("its audience is not listed in " + option_with("audiences", config));
  const auto lifetime = check_lifetime(claims, now);
  if (!lifetime) return lifetime.error();
  if (!signing_key) return signing_key.error();
  auto verified = read_claims(claims, config);
  if (!verified) return verified;
  verified->expires_in = *lifetime;
  verified->signing_key = *signing_key;
  return verified;
}

bool is_set_from_claim(std::string_view key, const jwt_options& config) {
  return std::ranges::any_of(config.metadata,
                             [&](const std::string& entry) { return split_mapping(entry).first == key; });
}

}  // namespace troupe::gateway
