#include <algorithm>
#include <array>
#include <map>
#include <sstream>

#include <troupe/endpoint.hpp>

#include "base/name_validation.hpp"
#include "base/url.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

namespace {

constexpr std::array jwt_option_table = {
    option_of<&jwt_options::jwks>(
        "jwks", any_value(),
        "The file or URL with the issuer's public keys, as a JSON Web Key Set. If it is set, the gateway "
        "validates JWTs, and requests need credentials even on loopback. A URL must use HTTPS unless it is "
        "on loopback."),
    option_of<&jwt_options::issuer>("issuer", any_value(), "The required value of a token's claim 'iss'."),
    option_of<&jwt_options::audiences>("audiences", any_value(),
                                       "A token's claim 'aud' must contain one of these values."),
    option_of<&jwt_options::algorithms>(
        "algorithms", any_value(),
        "The accepted signature algorithms. The default lists all that are supported."),
    option_of<&jwt_options::cookie>(
        "cookie", any_value(),
        "The cookie that holds the token if a request has no Authorization header. If empty, cookies are "
        "ignored."),
    option_of<&jwt_options::claims>(
        "claims", any_value(),
        "The names of the claims that handlers and authorization rules see, where * matches any characters."),
    option_of<&jwt_options::metadata>(
        "metadata", any_value(),
        "The claims to copy into a call's metadata, each as KEY=CLAIM, such as tenant=org_id. Clients cannot "
        "set these keys."),
    option_of<&jwt_options::other_issuers>(
        "other_issuers", any_value(),
        "Further issuers, each as 'NAME: issuer=ISS jwks=URL audiences=AUD'. An entry may also set "
        "algorithms, claims and metadata, of which it inherits only algorithms. To give a list, repeat its "
        "key. The users of such an issuer have the subject NAME(SUB)."),
};
static_assert(covers_all_members<jwt_options>(jwt_option_table));

/// Returns true if an attacker on the network cannot replace the keys that are fetched from `location`.
bool is_safe_key_url(std::string_view location) {
  const auto url = parse_http_url(location);
  if (!url || url->origin.find_first_of("@?#") != std::string_view::npos) return false;
  if (url->origin.starts_with("https://")) return true;
  std::string host(url->origin.substr(std::string_view("http://").size()));
  if (host == "localhost" || host.starts_with("localhost:")) host.replace(0, host.find(':'), "127.0.0.1");
  auto address = parse_endpoint(host);
  if (!address) address = parse_endpoint(host + ":80");
  return address && address->is_loopback();
}

std::string option_name_in(const jwt_issuer& config, const std::string& key) {
  return config.name.empty() ? "gateway.jwt." + key
                             : key + " of '" + config.name + "' in gateway.jwt.other_issuers";
}

result<void> validate_issuer(const jwt_issuer& config) {
  const auto invalid = [&](const char* key, const std::string& value, const char* requirement) {
    return option_error(option_name_in(config, key), value, requirement);
  };
  if (config.jwks.empty())
    return invalid("jwks", "empty", "a file or URL, because other JWT options are set");
  if (config.jwks.find("://") != std::string::npos && !is_safe_key_url(config.jwks))
    return invalid("jwks", "an unsupported URL",
                   "a file, an https:// URL or an http:// URL on loopback, without a user name");
  if (config.issuer.empty())
    return invalid("issuer", "empty", "the claim 'iss' of your identity provider's tokens");
  if (config.audiences.empty())
    return invalid("audiences", "empty", "the claim 'aud' of the tokens for this API");
  if (config.algorithms.empty()) return invalid("algorithms", "empty", "a list such as RS256");
  const auto supported = jwt_options().algorithms;
  for (const auto& algorithm : config.algorithms)
    if (std::ranges::count(supported, algorithm) == 0)
      return invalid("algorithms", "'" + algorithm + "'",
                     "EdDSA, or RS, PS or ES, followed by 256, 384 or 512");
  for (const auto& entry : config.metadata)
    if (const auto equals = entry.find('='); equals == 0 || equals >= entry.size() - 1 || entry.empty())
      return invalid("metadata", "'" + entry + "'", "KEY=CLAIM, such as tenant=org_id");
  return {};
}

/// Parses an entry of `config.other_issuers`. Errors do not quote it, because a URL may hold a secret.
result<jwt_issuer> parse_other_issuer(const std::string& entry, const jwt_options& config) {
  constexpr std::size_t max_name_bytes = 32;
  const auto colon = entry.find(": ");
  // Claims grant access, so those of another issuer count only if its entry lists them.
  jwt_issuer parsed{{.algorithms = config.algorithms, .claims = {}}, entry.substr(0, colon)};
  if (colon == std::string::npos || !is_valid_name(parsed.name, max_name_bytes))
    return option_error("gateway.jwt.other_issuers", "malformed",
                        "a list of 'NAME: issuer=ISS jwks=URL audiences=AUD'; to give several values, repeat "
                        "the key instead of using a comma");
  std::map<std::string, std::string> values;
  std::istringstream words(entry.substr(colon + 1));
  for (std::string word; words >> word;) {
    const auto key = word.substr(0, word.find('='));
    const auto* const spec = jwt_option_list().find("gateway.jwt." + key);
    if (spec == nullptr || key == "cookie" || key == "other_issuers" || word.size() <= key.size() + 1)
      return option_error(option_name_in(parsed, key), "unknown or empty",
                          "KEY=VALUE, where KEY is issuer, jwks, audiences, algorithms, claims or metadata");
    auto& value = values[key];
    if (!value.empty() && spec->kind != option_kind::string_list)
      return option_error(option_name_in(parsed, key), "repeated", "given once");
    value += (value.empty() ? "" : ",") + word.substr(key.size() + 1);
    if (auto status = spec->set(static_cast<jwt_options*>(&parsed), value, key); !status)
      return status.error();
  }
  if (auto status = validate_issuer(parsed); !status) return status.error();
  for (const auto& mapping : parsed.metadata)
    if (const auto prefix = mapping.substr(0, mapping.find('=') + 1);
        std::ranges::none_of(config.metadata, [&](const auto& listed) { return listed.starts_with(prefix); }))
      return option_error(option_name_in(parsed, "metadata"), "'" + mapping + "'",
                          "for a key of gateway.jwt.metadata, because clients could set any other key");
  return parsed;
}

}  // namespace

option_list<jwt_options> jwt_option_list() { return {"gateway.jwt", jwt_option_table}; }

result<std::vector<jwt_issuer>> parse_jwt_issuers(const jwt_options& config) {
  std::vector<jwt_issuer> issuers;
  if (!config.is_enabled() && config.issuer.empty() && config.audiences.empty() && config.cookie.empty() &&
      config.metadata.empty() && config.other_issuers.empty())
    return issuers;
  issuers.push_back({config});
  if (auto status = validate_issuer(issuers.front()); !status) return status.error();
  for (const auto& entry : config.other_issuers) {
    auto parsed = parse_other_issuer(entry, config);
    if (!parsed) return parsed.error();
    for (const auto& earlier : issuers)
      if (earlier.name == parsed->name || earlier.issuer == parsed->issuer)
        return option_error("gateway.jwt.other_issuers", "ambiguous at '" + parsed->name + "'",
                            "a list in which no name and no issuer is repeated");
    issuers.push_back(*std::move(parsed));
  }
  return issuers;
}

}  // namespace troupe::gateway
