#include <algorithm>
#include <array>

#include <troupe/endpoint.hpp>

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

}  // namespace

option_list<jwt_options> jwt_option_list() { return {"gateway.jwt", jwt_option_table}; }

result<void> validate_jwt_options(const jwt_options& config) {
  if (auto status = jwt_option_list().check(config); !status) return status;
  if (!config.is_enabled()) {
    if (config.issuer.empty() && config.audiences.empty() && config.cookie.empty() && config.metadata.empty())
      return {};
    return option_error("gateway.jwt.jwks", "empty", "a file or URL, because other JWT options are set");
  }
  if (config.jwks.find("://") != std::string::npos && !is_safe_key_url(config.jwks))
    return option_error("gateway.jwt.jwks", "an unsupported URL",
                        "a file, an https:// URL or an http:// URL on loopback, without a user name");
  if (config.issuer.empty())
    return option_error("gateway.jwt.issuer", "empty", "the claim 'iss' of your identity provider's tokens");
  if (config.audiences.empty())
    return option_error("gateway.jwt.audiences", "empty", "the claim 'aud' of the tokens for this API");
  if (config.algorithms.empty())
    return option_error("gateway.jwt.algorithms", "empty", "a list such as RS256");
  const auto supported = jwt_options().algorithms;
  for (const auto& algorithm : config.algorithms)
    if (std::ranges::count(supported, algorithm) == 0)
      return option_error("gateway.jwt.algorithms", "'" + algorithm + "'",
                          "RS, PS or ES, followed by 256, 384 or 512");
  for (const auto& entry : config.metadata)
    if (const auto equals = entry.find('='); equals == 0 || equals >= entry.size() - 1 || entry.empty())
      return option_error("gateway.jwt.metadata", "'" + entry + "'", "KEY=CLAIM, such as tenant=org_id");
  return {};
}

}  // namespace troupe::gateway
