#include "gateway/http/http_authenticator.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "gateway/client_connection.hpp"
#include "gateway/jwt/jwt_verifier.hpp"

namespace troupe::gateway {

namespace {

/// Credentials that last longer than this never end a stream. It keeps the expiry time from overflowing.
constexpr duration max_credential_lifetime = std::chrono::hours(24 * 30);

authentication_request copy_request_head(kj::HttpMethod verb, std::string_view path,
                                         const kj::HttpHeaders& headers) {
  authentication_request request{kj::str(verb).cStr(), std::string(path), {}};
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    request.headers.emplace_back(name.cStr(), value.cStr());
  });
  return request;
}

}  // namespace

http_authenticator::http_authenticator(const options& config, const node_interface& node,
                                       client_authenticator& clients, kj::Timer& timer, kj::Network& network,
                                       const kj::HttpHeaderTable& table)
    : config_(config), clients_(clients), timer_(timer), custom_(config, node, timer) {
  if (config.jwt.is_enabled() && !config.listen.empty())
    jwt_.emplace(config.jwt, node, timer, network, table);
}

kj::Promise<void> http_authenticator::run() {
  if (jwt_) return jwt_->run();
  return kj::NEVER_DONE;
}

kj::Promise<result<http_caller>> http_authenticator::authenticate(kj::HttpMethod verb, std::string_view path,
                                                                  const kj::HttpHeaders& headers,
                                                                  const credentials& presented) {
  if (!config_.authenticates_users() || clients_.has_known_token(presented))
    return to_caller(authentication(), presented);
  auto request = copy_request_head(verb, path, headers);
  auto finish = [this, presented](result<authentication>&& outcome) {
    return to_caller(std::move(outcome), presented);
  };
  if (const auto token = find_jwt(request); !token.empty())
    return jwt_->authenticate(std::string(token)).then(std::move(finish));
  if (config_.authenticator) return custom_.authenticate(std::move(request)).then(std::move(finish));
  return finish(authentication());
}

std::string_view http_authenticator::find_jwt(const authentication_request& request) const {
  if (!jwt_) return {};
  if (request.header("Authorization").empty())
    return config_.jwt.cookie.empty() ? std::string_view() : request.cookie(config_.jwt.cookie);
  const auto token = request.bearer_token();
  const bool accepts_other_tokens = !config_.tokens.empty() || config_.authenticator != nullptr;
  return looks_like_jwt(token) || !accepts_other_tokens ? token : std::string_view();
}

result<http_caller> http_authenticator::to_caller(result<authentication> outcome,
                                                  const credentials& presented) {
  if (!outcome) return outcome.error();
  auto principal = outcome->user ? outcome->user->principal_name() : clients_.authenticate(presented);
  if (!principal) return principal.error();
  http_caller caller{*std::move(principal), std::move(outcome->user), std::move(outcome->metadata)};
  if (const auto lifetime = outcome->expires_in; lifetime && *lifetime < max_credential_lifetime) {
    if (*lifetime <= duration::zero()) return error{code::unauthenticated, "the credentials have expired"};
    caller.expires_at = timer_.now() + to_kj(*lifetime);
  }
  return caller;
}

kj::Promise<void> http_authenticator::fail_when_revoked(const credentials& presented,
                                                        const http_caller& caller) {
  if (caller.user) return kj::NEVER_DONE;
  return clients_.fail_when_revoked(presented, caller.principal);
}

}  // namespace troupe::gateway
