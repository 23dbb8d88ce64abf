// The options of a node's gateway, which lets clients without a Troupe library call services over HTTP or
// gRPC. See framework/docs/guides/http-gateway.md, and framework/docs/reference/options.md
// for the range of each option.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/time.hpp>

namespace troupe {

class authenticator;

/// How much a gateway's errors reveal to its clients.
enum class error_detail_level : std::uint8_t {
  minimal,  // the status code, the call ID, and the message if a handler wrote it for its caller
  full,     // also Troupe's own messages, and the node and outcome of each attempt
};

/// The options in the section `gateway.jwt`, for validating JSON Web Tokens (JWTs). See
/// framework/docs/guides/authentication.md.
struct jwt_options {
  /// The path or URL of the issuer's public keys, as a JSON Web Key Set (JWKS). If it is set, the gateway
  /// validates JWTs, and requests need credentials even on loopback. A URL must use HTTPS or be on loopback.
  std::string jwks;
  /// The required value of the claim `iss`.
  std::string issuer;
  /// The claim `aud` must contain one of these values.
  std::vector<std::string> audiences;
  /// The accepted signature algorithms. The default lists all that are supported.
  std::vector<std::string> algorithms = {"RS256", "RS384", "RS512", "PS256", "PS384",
                                         "PS512", "ES256", "ES384", "ES512", "EdDSA"};
  /// The cookie that holds the token if a request has no Authorization header. If empty, cookies are ignored.
  std::string cookie;
  /// The names of the claims that handlers and authorization rules see. `*` matches any characters.
  std::vector<std::string> claims = {"*"};
  /// Entries of the form KEY=CLAIM. Each copies a claim into the call's metadata. Clients cannot set KEY.
  std::vector<std::string> metadata;
  /// Further issuers, each as "NAME: issuer=ISS jwks=URL audiences=AUD". An entry may also set `algorithms`,
  /// `claims` and `metadata`, of which it inherits only `algorithms`. To give a list, repeat its key. The
  /// users of such an issuer have the subject "NAME(SUB)".
  std::vector<std::string> other_issuers;

  bool is_enabled() const { return !jwks.empty(); }
};

/// The options in the section `gateway`.
struct gateway_options {
  /// The ADDRESS:PORT for HTTP and gRPC. Port 0 picks a free port. If empty, HTTP is disabled. A non-loopback
  /// address requires `certificate`, and one of `tokens`, `client_ca`, `jwt` and `authenticator`.
  std::string listen;
  /// The ADDRESS:PORT of a separate, unauthenticated port for health checks and metrics. If empty, no such
  /// port is opened. In configuration files and flags, it is named `metrics_listen`, without "gateway.".
  std::string metrics_listen;
  /// The base URL of an OpenTelemetry collector. If empty, spans are not exported. In configuration files and
  /// flags, it is named `otlp_endpoint`, without "gateway.".
  std::string otlp_endpoint;
  /// The path of the PEM certificate for HTTPS. If empty, the gateway serves plain HTTP.
  std::string certificate;
  /// The path of the PEM private key. If empty, the key is read from `certificate`.
  std::string certificate_key;
  /// The path of the bearer token file, with one "client:NAME TOKEN" or "operator:NAME TOKEN" per line. If it
  /// is set, requests need credentials even on loopback.
  std::string tokens;
  /// The path of the PEM root certificates for mTLS. If it is set, every HTTPS client needs a certificate.
  std::string client_ca;
  /// Authenticates end users by their JSON Web Tokens.
  jwt_options jwt;
  /// Authenticates end users with your own code; see authenticator.hpp. If it is set, requests need
  /// credentials even on loopback. It does not see the requests that `tokens` or `jwt` apply to.
  std::shared_ptr<troupe::authenticator> authenticator;
  /// The metadata keys that clients may set with Troupe-Meta-KEY headers or as gRPC metadata, in lowercase.
  /// `*` matches any characters, but no credential or protocol header. To pass on one of those, such as
  /// "authorization", list its exact name. A request with any other Troupe-Meta-KEY header is rejected.
  std::vector<std::string> allowed_metadata;
  /// Lets clients without credentials call every exposed method that no authorization rule restricts. A
  /// method marked `$Troupe.allow("anonymous")` needs no credentials even without this option.
  bool allow_anonymous = false;
  /// Permits plain HTTP on an address other than loopback, for a gateway behind a proxy that ends TLS.
  bool allow_plaintext = false;
  /// Lower-case names to accept in the Host header of plain HTTP requests, in addition to IP addresses and
  /// private names such as localhost.
  std::vector<std::string> allowed_hosts;
  /// The addresses or CIDR ranges, such as "10.0.0.0/8", of the proxies whose X-Forwarded-For header gives
  /// the client's address.
  std::vector<std::string> trusted_proxies;
  /// The metadata key under which handlers get the client's IP address. If empty, they do not get it.
  std::string client_address_metadata;
  /// A prefix, such as "/rpc", that is removed from the paths that start with it.
  std::string path_prefix;
  /// Writes one line to the node's log for each request to the `listen` port.
  bool access_log = false;
  /// The origins, such as "https://shop.example", whose pages may call the gateway from a browser.
  std::vector<std::string> cors_origins;
  /// Patterns for the methods to expose, such as "shop.Cart.*". They apply to the methods that have no
  /// `$Troupe.expose` annotation. See framework/docs/guides/public-api.md.
  std::vector<std::string> expose;
  /// How much errors reveal to clients. Operators always get `full`.
  error_detail_level error_detail = error_detail_level::minimal;
  /// Patterns for the principals that may use /api and /metrics on the `listen` port.
  std::vector<std::string> admin_principals = {"operator:*"};
  /// Serves the dashboard on the `listen` port. To record the dashboard's history, the gateway polls all
  /// members of the cluster, even while no page is open. See framework/docs/guides/dashboard.md.
  /// If it is not set, the dashboard is served if the program links `troupe::dashboard`. If it is true, the
  /// node does not start without that library.
  std::optional<bool> dashboard;
  /// The limit on open connections to `listen`. They are also limited by the node's memory, and to 3/4 of the
  /// file descriptor limit.
  std::size_t max_connections = 100'000;
  /// The limit on unary calls in flight, if the node's memory allows that many. One client may use 90% of
  /// what the others leave. A client is a principal, or an IP address if it is anonymous.
  std::size_t max_calls = 10'000;
  /// The limit on open streams, if the node's memory allows that many. It is shared like `max_calls`.
  std::size_t max_streams = 100'000;
  /// A connection is closed after it has had no request in flight for this long. Keep it above the idle
  /// timeout of any load balancer in front of the gateway.
  duration idle_timeout = std::chrono::seconds(75);
  /// After about this time, the gateway asks a client to reconnect. Requests in flight complete.
  duration max_connection_age = std::chrono::minutes(30);
  /// The maximum size of a request body, or of one message of a stream, before and after decompression.
  std::size_t max_body_bytes = 4u << 20;
};

}  // namespace troupe
