// Decides who sent an HTTP request. The first of these that applies decides:
//
//   1. a bearer token from the tokens file, which identifies a client or an operator
//   2. a JWT, in the Authorization header or in the configured cookie, which identifies an end user
//   3. the application's authenticator, if it returns an end user or an error
//   4. the client's certificate, or else the principal "anonymous" if that is allowed
//
// The gateway does not authorize calls. It forwards the principal with each call, and the node that executes
// the call applies its own authorization rules. See framework/docs/guides/security.md.
#pragma once

#include <atomic>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/authenticator.hpp>

#include "gateway/jwt/jwt_authenticator.hpp"
#include "gateway/tokens.hpp"
#include "http/port/client_request.hpp"
#include "http/port/executor.hpp"
#include "http/port/port_state.hpp"

namespace troupe::gateway {

/// The authenticated sender of an HTTP request.
struct http_caller {
  std::string principal;  // "user:SUBJECT", "client:NAME", "operator:NAME" or "anonymous"
  std::optional<end_user> user = {};
  metadata_list metadata = {};    // overrides the client's metadata
  time_point expires_at = never;  // the time at which the caller's streams end
  /// The request ends if `credential_id` is removed from this set. Null if the credentials cannot be revoked.
  const http::credential_set* trusted_by = nullptr;
  std::string credential_id = {};
};

/// Thread-safe. Its tasks may run on any `executor`.
class http_authenticator {
 public:
  /// `port` must outlive this object. Throws `std::runtime_error` if a configured file is invalid.
  explicit http_authenticator(const http::port_state& port);

  /// Starts keeping the tokens and the JWT keys up to date. Call it once, on the event loop of `tasks`.
  void start(http::executor& tasks);
  /// Returns true if a cookie could authenticate a request that has no Authorization header.
  bool reads_cookies() const { return !config_.jwt.cookie.empty() || config_.authenticator != nullptr; }

  /// `path` is the request's normalized path. The arguments must outlive the task.
  /// Errors: `unauthenticated`; `unavailable`; `resource_exhausted`; any error of the application's
  /// authenticator.
  task<result<http_caller>> authenticate(http::client_request& source, std::string_view path);

 private:
  /// Returns the request's JWT, or an empty string if the request should be authenticated in another way.
  std::string_view find_jwt(const authentication_request& request) const;
  /// Returns the issuer that `token` names, or else the first one, which will reject it.
  jwt_authenticator& find_issuer(std::string_view token);
  /// Runs the application's authenticator on the node's task runner. If it throws, hangs or returns an
  /// invalid user, logs the cause and returns an error that does not reveal it.
  task<result<authentication>> run_authenticator(http::client_request& source,
                                                 authentication_request request);
  /// Returns the principal of a request that has neither a known token nor an end user.
  result<std::string> fallback_principal(const http::client_request& source);
  result<http_caller> to_caller(result<authentication> outcome, const http::client_request& source);

  managed_node& node_;
  const options& config_;
  const http::log_function log_fault_;
  std::optional<token_file> tokens_;
  std::deque<jwt_authenticator> issuers_;
  std::atomic<time_point> next_token_warning_{};
};

}  // namespace troupe::gateway
