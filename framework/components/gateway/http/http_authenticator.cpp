#include "gateway/http/http_authenticator.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/clock.hpp"
#include "api/bearer_token.hpp"
#include "gateway/jwt/jwt_verifier.hpp"

namespace troupe::gateway {

namespace {

/// Credentials that last longer than this never end a stream. It keeps the expiry time from overflowing.
constexpr duration max_credential_lifetime = std::chrono::hours(24 * 365);

authentication_request copy_request_head(const http::request_head& head, std::string_view path) {
  authentication_request request{head.method, std::string(path), {}};
  for (const auto& [name, value] : head.headers) request.headers.emplace_back(name, value);
  if (head.headers.count("host") == 0) request.headers.emplace_back("host", head.authority);
  return request;
}

}  // namespace

http_authenticator::http_authenticator(const options& config, const node_interface& node)
    : config_(config), clients_(config, node), custom_(config, node) {
  const auto issuers = parse_jwt_issuers(config.jwt);
  for (const auto& issuer : issuers.value()) issuers_.emplace_back(issuer, node);
}

void http_authenticator::start(http::executor& tasks) {
  tasks.spawn(clients_.run());
  for (auto& issuer : issuers_) tasks.spawn(issuer.run());
}

task<result<http_caller>> http_authenticator::authenticate(http::client_request& source,
                                                           std::string_view path,
                                                           const credentials& presented) {
  if (!config_.authenticates_users() || clients_.has_known_token(presented))
    co_return to_caller(authentication(), presented);
  auto request = copy_request_head(source.head(), path);
  const std::string token(find_jwt(request));
  if (token.empty() && !config_.authenticator) co_return to_caller(authentication(), presented);
  auto* const issuer = token.empty() ? nullptr : &find_issuer(token);
  if (issuer != nullptr)
    if (auto verified = issuer->authenticate_with_known_keys(token))
      co_return to_caller(*std::move(verified), *issuer);
  if (issuer != nullptr) {
    auto verified = co_await issuer->authenticate_after_key_load(token);
    co_return to_caller(std::move(verified), *issuer);
  }
  // The authenticator keeps running if the request is cancelled.
  const auto bytes = http::call_overhead + source.head().memory();
  runtime::permit memory(source.account().memory);
  if (!memory.try_resize(bytes))
    co_return error{code::resource_exhausted,
                    "too many requests from this address wait for the gateway's authenticator; the request "
                    "was not executed, so retry it later"};
  auto outcome = co_await custom_.authenticate(std::move(request), std::move(memory));
  co_return to_caller(std::move(outcome), presented);
}

std::string_view http_authenticator::find_jwt(const authentication_request& request) const {
  if (issuers_.empty()) return {};
  if (request.header("Authorization").empty())
    return config_.jwt.cookie.empty() ? std::string_view() : request.cookie(config_.jwt.cookie);
  const auto token = request.bearer_token();
  const bool accepts_other_tokens = !config_.tokens.empty() || config_.authenticator != nullptr;
  return looks_like_jwt(token) || !accepts_other_tokens ? token : std::string_view();
}

jwt_authenticator& http_authenticator::find_issuer(std::string_view token) {
  if (issuers_.size() == 1) return issuers_.front();
  const auto found = std::ranges::find(issuers_, claimed_issuer(token), &jwt_authenticator::issuer);
  return found == issuers_.end() ? issuers_.front() : *found;
}

result<http_caller> http_authenticator::to_caller(result<verified_jwt> outcome,
                                                  const jwt_authenticator& issuer) {
  if (!outcome) return outcome.error();
  auto signing_key = std::move(outcome->signing_key);
  auto caller = to_caller(authentication(*std::move(outcome)), credentials());
  if (!caller) return caller;
  caller->trusted_by = &issuer.trusted_keys();
  caller->credential_id = std::move(signing_key);
  return caller;
}

result<http_caller> http_authenticator::to_caller(result<authentication> outcome,
                                                  const credentials& presented) {
  if (!outcome) return outcome.error();
  auto principal = outcome->user ? outcome->user->principal_name() : clients_.authenticate(presented);
  if (!principal) return principal.error();
  http_caller caller{*std::move(principal), std::move(outcome->user), std::move(outcome->metadata)};
  if (!caller.user && !config_.tokens.empty() && !presented.authorization.empty()) {
    caller.trusted_by = &clients_.trusted_tokens();
    caller.credential_id = tokens::id_of(caller.principal, parse_bearer_token(presented.authorization));
  }
  if (const auto lifetime = outcome->expires_in; lifetime && *lifetime < max_credential_lifetime) {
    if (*lifetime <= duration::zero()) return error{code::unauthenticated, "the credentials have expired"};
    caller.expires_at = runtime::now() + *lifetime;
  }
  return caller;
}

}  // namespace troupe::gateway
