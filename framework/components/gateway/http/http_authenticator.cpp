#include "gateway/http/http_authenticator.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/clock.hpp"
#include "gateway/jwt/jwt_verifier.hpp"

namespace troupe::gateway {

namespace {

/// Credentials that last longer than this never end a stream. It keeps the expiry time from overflowing.
constexpr duration max_credential_lifetime = std::chrono::hours(24 * 30);

authentication_request copy_request_head(const http::request_head& head, std::string_view path) {
  authentication_request request{head.method, std::string(path), {}};
  for (const auto& [name, value] : head.headers) request.headers.emplace_back(name, value);
  if (head.headers.count("host") == 0) request.headers.emplace_back("host", head.authority);
  return request;
}

}  // namespace

http_authenticator::http_authenticator(const options& config, const node_interface& node)
    : config_(config), clients_(config, node), custom_(config, node) {
  if (config.jwt.is_enabled()) jwt_.emplace(config.jwt, node);
}

void http_authenticator::start(http::executor& tasks) {
  if (jwt_) tasks.spawn(jwt_->run());
}

task<result<http_caller>> http_authenticator::authenticate(http::client_request& source,
                                                           std::string_view path,
                                                           const credentials& presented) {
  if (!config_.authenticates_users() || clients_.has_known_token(presented))
    co_return to_caller(authentication(), presented);
  auto request = copy_request_head(source.head(), path);
  const std::string token(find_jwt(request));
  if (token.empty() && !config_.authenticator) co_return to_caller(authentication(), presented);
  // Only a request that must wait needs a slot, so a full pool cannot reject a token whose key is known.
  if (!token.empty())
    if (auto verified = jwt_->authenticate_with_known_keys(token))
      co_return to_caller(*std::move(verified), presented);
  auto waiting = source.acquire(token.empty() ? http::slot::authentication : http::slot::key_load);
  if (!waiting) co_return waiting.error();
  auto authenticating = token.empty() ? custom_.authenticate(std::move(request), *std::move(waiting))
                                      : jwt_->authenticate_after_key_load(token);
  auto outcome = co_await std::move(authenticating);
  co_return to_caller(std::move(outcome), presented);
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
    caller.expires_at = runtime::now() + *lifetime;
  }
  return caller;
}

}  // namespace troupe::gateway
