// Decides who sent an HTTP request. The first of these that applies decides:
//
//   1. a bearer token from the tokens file, which identifies a client or an operator
//   2. a JWT, in the Authorization header or in the configured cookie, which identifies an end user
//   3. the application's authenticator, if it returns an end user or an error
//   4. the client's certificate, or else the principal "anonymous" if that is allowed
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <troupe/authenticator.hpp>
#include <troupe/gateway/interface/options.hpp>

#include "gateway/client_authenticator.hpp"
#include "gateway/custom_authenticator.hpp"
#include "gateway/jwt/jwt_authenticator.hpp"
#include "gateway/node_interface.hpp"

namespace troupe::gateway {

/// The authenticated sender of an HTTP request.
struct http_caller {
  std::string principal;  // "user:SUBJECT", "client:NAME", "operator:NAME" or "anonymous"
  std::optional<end_user> user = {};
  router::metadata metadata = {};                // overrides the client's metadata
  std::optional<kj::TimePoint> expires_at = {};  // the time at which the caller's streams end
};

/// Must be used only on the gateway's thread.
class http_authenticator {
 public:
  /// The arguments must outlive this object. Throws `std::runtime_error` if a configured file is invalid.
  http_authenticator(const options& config, const node_interface& node, client_authenticator& clients,
                     kj::Timer& timer, kj::Network& network, const kj::HttpHeaderTable& table);

  /// Keeps the JWT keys up to date. The promise never resolves.
  kj::Promise<void> run();
  /// Returns `unavailable` if JWTs are configured and their keys have not been loaded yet.
  result<void> check_ready() const { return jwt_ ? jwt_->check_ready() : result<void>(); }
  /// Returns true if a cookie could authenticate a request that has no Authorization header.
  bool reads_cookies() const { return !config_.jwt.cookie.empty() || config_.authenticator != nullptr; }

  /// Errors: `unauthenticated`; `unavailable`; any error of the application's authenticator.
  kj::Promise<result<http_caller>> authenticate(kj::HttpMethod verb, std::string_view path,
                                                const kj::HttpHeaders& headers, const credentials& presented);
  /// See `client_authenticator::fail_when_revoked`.
  kj::Promise<void> fail_when_revoked(const credentials& presented, const http_caller& caller);

 private:
  /// Returns the request's JWT, or an empty string if the request should be authenticated in another way.
  std::string_view find_jwt(const authentication_request& request) const;
  /// Falls back to the client's other credentials if `outcome` has no user.
  result<http_caller> to_caller(result<authentication> outcome, const credentials& presented);

  const options& config_;
  client_authenticator& clients_;
  kj::Timer& timer_;
  std::optional<jwt_authenticator> jwt_;
  custom_authenticator custom_;
};

}  // namespace troupe::gateway
