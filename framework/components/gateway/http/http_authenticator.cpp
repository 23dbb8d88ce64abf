#include "gateway/http/http_authenticator.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <troupe/combinators.hpp>
#include <troupe/detail/api/exception_message.hpp>

#include "api/bearer_token.hpp"
#include "base/escape.hpp"
#include "gateway/config/options.hpp"
#include "gateway/jwt/jwt_verifier.hpp"
#include "runtime/clock.hpp"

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

/// The authenticator's own result, or an error that describes how it misbehaved.
using authenticator_outcome = result<result<authentication>>;

error authenticator_timed_out(duration limit) {
  return {code::unavailable, "did not finish within " + format_duration(limit)};
}

/// Only a rejection of the credentials is meant for the client. Any other error may come from a downstream
/// call and name nodes or files, so it counts as a fault.
authenticator_outcome classify(error failure) {
  if (failure.code == code::unauthenticated || failure.code == code::permission_denied)
    return result<authentication>(std::move(failure));
  return error{failure.code, "failed: " + failure.message};
}

/// One run of the authenticator, on the node's task runner.
struct authenticator_task {
  task<> operator()(context& ctx) const { finished.set(co_await run(ctx)); }

  task<authenticator_outcome> run(context& ctx) const {
    try {
      // A task that waited in the queue for its whole time limit is not worth starting.
      if (ctx.remaining() <= duration::zero()) co_return authenticator_timed_out(limit);
      auto outcome =
          co_await with_timeout(ctx.remaining(), implementation->authenticate(ctx, request)).result();
      if (!outcome) co_return authenticator_timed_out(limit);
      if (!*outcome) co_return classify(outcome->error());
      if ((*outcome)->user)
        if (const auto valid = (*outcome)->user->validate(); !valid)
          co_return error{code::internal, "returned an invalid user: " + valid.error().message};
      co_return outcome;
    } catch (const framework_error&) {
      co_return error{code::internal, describe_current_exception()};
    } catch (const application_error& intended) {
      co_return classify({intended.code(), intended.what()});
    } catch (...) {
      co_return error{code::internal, describe_current_exception()};
    }
  }

  std::shared_ptr<authenticator> implementation;
  authentication_request request;
  duration limit;
  oneshot<authenticator_outcome> finished;
  std::shared_ptr<const runtime::permit> memory;  // The task keeps running if its request is cancelled.
};

}  // namespace

http_authenticator::http_authenticator(const http::port_state& port)
    : node_(port.node), config_(port.config), log_fault_(port.make_log()) {
  if (!config_.tokens.empty()) tokens_.emplace(config_.tokens, *node_.shared->log);
  const auto issuers = parse_jwt_issuers(config_.jwt);
  for (const auto& issuer : issuers.value()) issuers_.emplace_back(issuer, node_);
}

void http_authenticator::start(http::executor& tasks) {
  if (tokens_) tasks.spawn(tokens_->run());
  for (auto& issuer : issuers_) tasks.spawn(issuer.run());
}

task<result<http_caller>> http_authenticator::authenticate(http::client_request& source,
                                                           std::string_view path) {
  if (tokens_) {
    const auto token = parse_bearer_token(source.header("authorization"));
    if (const auto principal = tokens_->current()->principal_of(token))
      co_return http_caller{.principal = *principal,
                            .trusted_by = &tokens_->trusted(),
                            .credential_id = tokens::id_of(*principal, token)};
  }
  if (!config_.authenticates_users()) co_return to_caller(authentication(), source);
  auto request = copy_request_head(source.head(), path);
  const std::string jwt(find_jwt(request));
  if (jwt.empty()) {
    result<authentication> outcome = authentication();
    if (config_.authenticator) outcome = co_await run_authenticator(source, std::move(request));
    co_return to_caller(std::move(outcome), source);
  }
  auto& issuer = find_issuer(jwt);
  auto verified = issuer.verify(jwt);
  if (has_unknown_key(verified)) verified = co_await issuer.verify_after_key_load(jwt);
  if (!verified) co_return verified.error();
  auto signing_key = std::move(verified->signing_key);
  auto caller = to_caller(authentication(*std::move(verified)), source);
  if (!caller) co_return caller;
  caller->trusted_by = &issuer.trusted_keys();
  caller->credential_id = std::move(signing_key);
  co_return caller;
}

task<result<authentication>> http_authenticator::run_authenticator(http::client_request& source,
                                                                   authentication_request request) {
  auto memory = source.new_memory();
  if (!memory->try_resize(http::call_overhead + source.head().memory()))
    co_return error{code::resource_exhausted,
                    "too many requests from this address wait for the gateway's authenticator; the request "
                    "was not executed, so retry it later"};
  const auto limit = config_.authenticator_timeout;
  oneshot<authenticator_outcome> finished;
  node_.run_task(
      "the authenticator",
      authenticator_task{config_.authenticator, std::move(request), limit, finished, std::move(memory)},
      runtime::now() + limit);
  // The task cannot enforce its own time limit if the authenticator blocks its thread.
  auto outcome = co_await with_timeout(limit, finished).result();
  if (outcome && *outcome) co_return std::move(**outcome);
  const auto fault = outcome ? outcome->error() : authenticator_timed_out(limit);
  log_fault_("the authenticator " + escape_log_entry(fault.message));
  co_return error{fault.code, "the gateway could not authenticate the request; see its log"};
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

result<std::string> http_authenticator::fallback_principal(const http::client_request& source) {
  const auto denial = [](std::string message) { return error{code::unauthenticated, std::move(message)}; };
  // Without a tokens file, the header is ignored, because a proxy may have forwarded one that was not meant
  // for the gateway.
  if (const auto authorization = source.header("authorization"); tokens_ && !authorization.empty()) {
    if (parse_bearer_token(authorization).empty())
      return denial("unsupported Authorization header; send Authorization: Bearer TOKEN");
    if (runtime::now() >= next_token_warning_.load()) {
      next_token_warning_ = runtime::now() + 10s;
      node_.shared->log->warn(
          "the gateway rejected an unknown bearer token (logged at most once every 10 s)");
    }
    return denial("unknown bearer token; tokens are listed in the file given by gateway.tokens");
  }
  if (const auto& certified = source.connection().certificate_principal; !certified.empty()) {
    if (is_external_principal(certified)) return certified;
    return denial("the gateway accepts only client and operator certificates, but this one identifies " +
                  certified + "; issue one with 'troupe certs issue NAME --kind client'");
  }
  if (!config_.requires_credentials()) return std::string(principal_kind::anonymous);
  if (config_.authenticates_users())
    return denial(
        "this gateway requires a token or other credentials; "
        "sign in, or send the header Authorization: Bearer TOKEN");
  return denial(tokens_ ? "this gateway requires a token; send the header Authorization: Bearer TOKEN"
                        : "this gateway requires a client certificate; connect over HTTPS and present one");
}

result<http_caller> http_authenticator::to_caller(result<authentication> outcome,
                                                  const http::client_request& source) {
  if (!outcome) return outcome.error();
  auto principal = outcome->user ? outcome->user->principal_name() : fallback_principal(source);
  if (!principal) return principal.error();
  http_caller caller{*std::move(principal), std::move(outcome->user), std::move(outcome->metadata)};
  if (const auto lifetime = outcome->expires_in; lifetime && *lifetime < max_credential_lifetime) {
    if (*lifetime <= duration::zero()) return error{code::unauthenticated, "the credentials have expired"};
    caller.expires_at = runtime::now() + *lifetime;
  }
  return caller;
}

}  // namespace troupe::gateway
