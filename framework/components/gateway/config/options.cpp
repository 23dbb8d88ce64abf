#include "gateway/config/options.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <sstream>
#include <string_view>

#include <troupe/endpoint.hpp>

#include "base/ip_range.hpp"
#include "base/name_validation.hpp"
#include "base/url.hpp"
#include "node/config/registry.hpp"

namespace troupe::gateway {

namespace {

constexpr std::array error_details = {option_choice("minimal", error_detail_level::minimal),
                                      option_choice("full", error_detail_level::full)};

constexpr std::array all_options = {
    option_of<&gateway_options::listen>(
        "listen", any_value(),
        "The ADDRESS:PORT on which the gateway serves HTTP and gRPC. Port 0 picks a free port. If empty, "
        "HTTP is disabled. A non-loopback address requires gateway.certificate or gateway.allow_plaintext, "
        "and a way to authenticate clients or gateway.allow_anonymous."),
    option_of<&gateway_options::certificate>(
        "certificate", any_value(),
        "The PEM file with the certificate for HTTPS, and optionally its private key. If empty, the gateway "
        "serves plain HTTP. Reloaded when it changes."),
    option_of<&gateway_options::certificate_key>(
        "certificate_key", any_value(),
        "The PEM file with the private key for HTTPS, such as tls.key. If empty, the key is read from "
        "gateway.certificate. Reloaded when it changes."),
    option_of<&gateway_options::tokens>(
        "tokens", any_value(),
        "The file of bearer tokens, one per line: client:web TOKEN, or operator:ann TOKEN. If it is set, "
        "requests need credentials even on loopback. Reloaded when it changes."),
    option_of<&gateway_options::allowed_metadata>(
        "allowed_metadata", any_value(),
        "The metadata keys that clients may set with Troupe-Meta-KEY headers or as gRPC metadata, in "
        "lowercase, where * matches any characters. A credential or protocol header, such as authorization, "
        "needs its exact name. A request with any other Troupe-Meta-KEY header is rejected."),
    option_of<&gateway_options::allow_anonymous>(
        "allow_anonymous", any_value(),
        "Let clients without credentials call every exposed method that no authorization rule restricts. "
        "Methods whose $Troupe.allow annotation lists anonymous need no credentials even without this "
        "option."),
    option_of<&gateway_options::allow_plaintext>("allow_plaintext", any_value(),
                                                 "Permit plain HTTP on an address other than loopback. Set "
                                                 "it if an ingress or a service mesh ends TLS."),
    option_of<&gateway_options::client_ca>(
        "client_ca", any_value(),
        "The PEM file with the root certificates for mTLS. If it is set, every HTTPS client must present a "
        "certificate that chains to one of them. Reloaded when it changes."),
    option_of<&gateway_options::allowed_hosts>(
        "allowed_hosts", any_value(),
        "Public host names to accept in plain HTTP requests. IP addresses and private names, such as "
        "localhost, are always accepted. If the list is empty, a gateway that sets gateway.allow_plaintext "
        "and requires credentials accepts all names."),
    option_of<&gateway_options::trusted_proxies>(
        "trusted_proxies", any_value(),
        "The addresses or CIDR ranges, such as 10.0.0.0/8, of the proxies whose X-Forwarded-For header gives "
        "the client's address. That address is used to limit clients without credentials, and in the access "
        "log."),
    option_of<&gateway_options::client_address_metadata>(
        "client_address_metadata", any_value(),
        "The metadata key, such as client-ip, under which handlers get the client's IP address. Clients "
        "cannot override it. If empty, handlers do not get the address."),
    option_of<&gateway_options::path_prefix>(
        "path_prefix", any_value(),
        "A prefix, such as /rpc, that the gateway removes from the paths that start with it. Set it if a "
        "proxy forwards that part of its site unchanged."),
    option_of<&gateway_options::access_log>(
        "access_log", any_value(),
        "Write one line to the node's log, at level info, for each request to gateway.listen."),
    option_of<&gateway_options::cors_origins>(
        "cors_origins", any_value(),
        "The origins whose pages may call the gateway from a browser (CORS), such as https://shop.example."),
    option_of<&gateway_options::expose>(
        "expose", any_value(),
        "The methods that clients may call through the gateway, such as shop.Cart.get or shop.Catalog.*. If "
        "a method has the annotation $Troupe.expose, the annotation decides instead. Other methods are "
        "hidden."),
    option_of<&gateway_options::error_detail>(
        "error_detail", one_of(error_details),
        "How much errors reveal to clients: minimal shows the status code, the call ID and messages that a "
        "handler wrote for its caller, and full adds node names, attempts and Troupe's own messages. "
        "Operators always get full errors."),
    option_of<&gateway_options::admin_principals>(
        "admin_principals", any_value(),
        "The principals that may use the admin API, the dashboard's data and /metrics on gateway.listen, "
        "which name all nodes and services. * matches any characters, and alone also matches anonymous."),
    option_of<&gateway_options::dashboard>(
        "dashboard", any_value(),
        "Serve the web dashboard on gateway.listen. To record its history, the gateway connects to all "
        "members and polls each of them every 15 s, or every 2 s while a page is open. If you run many "
        "gateways, enable it on only a few. It needs troupe::dashboard, and by default is served if the "
        "program links that library."),
    option_of<&gateway_options::max_connections>(
        "max_connections", between(1, 1'000'000),
        "The limit on open connections to gateway.listen. They are also limited by max_memory_bytes, and to "
        "3/4 of ulimit -n. Streams always leave an eighth of the connections for other requests."),
    option_of<&gateway_options::max_calls>(
        "max_calls", between(1, 1'000'000),
        "The limit on unary calls in flight, if max_memory_bytes allows that many. One client (a principal, "
        "or an anonymous address) may use 90% of what the others leave. Calls that lack required credentials "
        "share a further eighth."),
    option_of<&gateway_options::max_streams>("max_streams", between(1, 1'000'000),
                                             "The limit on open streaming calls, if max_memory_bytes allows "
                                             "that many. It is shared in the same way as gateway.max_calls."),
    option_of<&gateway_options::idle_timeout>(
        "idle_timeout", between(10ms, 24h),
        "A connection is closed after it has had no request in flight for this long. Keep it above the idle "
        "timeout of any load balancer in front of the gateway."),
    option_of<&gateway_options::max_connection_age>(
        "max_connection_age", between(100ms, 24h),
        "After 90 to 100% of this time, the gateway asks the client of an HTTP connection to reconnect, so "
        "that new gateways behind a TCP load balancer get traffic. Requests in flight complete."),
    option_of<&gateway_options::max_body_bytes>(
        "max_body_bytes", between(1 << 10, 512 << 20).with_unit("bytes"),
        "The maximum size of a request body, or of one message of a stream, before and after decompression. "
        "Larger requests are rejected."),
};
// Four members are not listed: `metrics_listen` and `otlp_endpoint` are top-level node options, `jwt` has its
// own table, and `authenticator` can be set only in code.
static_assert(covers_all_members<gateway_options>(all_options, 4));

option_list<gateway_options> gateway_option_list() { return {"gateway", all_options}; }

bool is_path_prefix(std::string_view prefix) {
  const auto is_allowed = [](char character) { return character == '/' || is_name_character(character); };
  return prefix.starts_with('/') && !prefix.ends_with('/') && std::ranges::all_of(prefix, is_allowed) &&
         prefix.find("//") == std::string_view::npos && prefix.find("/.") == std::string_view::npos;
}

/// Returns true if a browser could send `text` in the Origin header.
bool is_origin(std::string_view text) {
  const auto separator = text.find("://");
  if (separator == std::string_view::npos || separator == 0) return false;
  const auto host = text.substr(separator + 3);
  return !host.empty() && host.find_first_of("/?#* ") == std::string_view::npos &&
         std::ranges::none_of(text, [](char letter) { return letter >= 'A' && letter <= 'Z'; });
}

result<void> validate_proxy_options(const options& config) {
  for (const auto& range : config.trusted_proxies)
    if (!ip_range::parse(range))
      return option_error("gateway.trusted_proxies", "'" + range + "'",
                          "a list of IP addresses or CIDR ranges, such as 10.0.0.0/8");
  if (!config.path_prefix.empty() && !is_path_prefix(config.path_prefix))
    return option_error("gateway.path_prefix", "'" + config.path_prefix + "'",
                        "a path that starts with a slash and does not end with one, such as /rpc");
  if (config.path_prefix == "/api")
    return option_error("gateway.path_prefix", "'/api'", "another path, because the admin API uses this one");
  for (const auto& origin : config.cors_origins)
    if (!is_origin(origin))
      return option_error(
          "gateway.cors_origins", "'" + origin + "'",
          "a list of exact origins in lowercase and without a final slash, such as https://shop.example");
  return {};
}

/// A gateway that other machines can reach needs encryption and authentication, or an explicit exception.
result<void> validate_listen(const options& config) {
  const auto address = parse_endpoint(config.listen);
  const auto invalid = [&](const std::string& expected) {
    return option_error("gateway.listen", "'" + config.listen + "'", expected);
  };
  if (!address) return invalid("an address with a port, such as 127.0.0.1:8080");
  if (address->is_loopback()) return {};
  if (config.certificate.empty() && !config.allow_plaintext)
    return invalid(
        "a loopback address; any other address requires gateway.certificate for HTTPS, or "
        "gateway.allow_plaintext if an ingress or a service mesh ends TLS");
  if (!config.authenticates() && !config.allow_anonymous)
    return invalid(
        "a loopback address; any other address requires gateway.tokens, gateway.client_ca or "
        "gateway.jwt.jwks to authenticate clients, or gateway.allow_anonymous to serve everyone");
  return {};
}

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

option_list<jwt_options> jwt_option_list() { return {"gateway.jwt", jwt_option_table}; }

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

options outbound_options(const gateway_options& gateway, std::size_t max_message_bytes) {
  return {{.access_log = gateway.access_log,
           .error_detail = gateway.error_detail,
           .admin_principals = {},
           .dashboard = false,
           .max_connections = gateway.max_connections,
           .max_calls = gateway.max_calls,
           .max_streams = gateway.max_streams,
           .max_body_bytes = max_message_bytes},
          {},
          /*is_outbound=*/true};
}

result<void> validate_options(const options& config) {
  if (auto status = gateway_option_list().check(config); !status) return status;
  if (auto status = validate_proxy_options(config); !status) return status;
  for (const auto& pattern : config.expose)
    if (!is_method_pattern(pattern))
      return option_error("gateway.expose", "'" + pattern + "'",
                          "a list of SERVICE.METHOD or SERVICE.*, such as shop.Cart.*");
  if (const auto issuers = parse_jwt_issuers(config.jwt); !issuers && !config.listen.empty())
    return issuers.error();
  if (!config.listen.empty() && config.certificate.empty() && !config.client_ca.empty())
    return option_error("gateway.certificate", "empty", "a PEM file, because gateway.client_ca is set");
  if (!config.listen.empty() && config.certificate.empty() && !config.certificate_key.empty())
    return option_error("gateway.certificate", "empty", "a PEM file, because gateway.certificate_key is set");
  return config.listen.empty() ? result<void>() : validate_listen(config);
}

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

troupe::component_options troupe::gateway_component_options() {
  component_options component{.validate = [](const node_options& node) {
    return gateway::validate_options({node.gateway, tuning_of(node).gateway});
  }};
  register_options(component.options, gateway::gateway_option_list(),
                   [](node_options& node) -> void* { return &node.gateway; });
  register_options(component.options, gateway::jwt_option_list(),
                   [](node_options& node) -> void* { return &node.gateway.jwt; });
  return component;
}
