#include "gateway/client_authenticator.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <troupe/principal.hpp>
#include <troupe/timer.hpp>

#include "actors/clock.hpp"
#include "api/bearer_token.hpp"
#include "net/security/private_file.hpp"

namespace troupe::gateway {

namespace {

constexpr const char* tokens_file_label = "the tokens file";
constexpr duration unknown_token_log_interval = 10s;

}  // namespace

client_authenticator::client_authenticator(const options& config, const node_interface& node)
    : config_(config), node_(node) {
  if (config.tokens.empty()) return;
  loaded_version_ = security::file_version(config.tokens);
  const auto text = security::read_trusted_file(tokens_file_label, config.tokens);
  if (!text) throw std::runtime_error(text.error().message);
  install(tokens::parse(*text, config.tokens));
  if (!tokens_->errors().empty()) throw std::runtime_error(tokens_->errors().front());
  if (const auto is_private = security::read_private_file(tokens_file_label, config.tokens); !is_private)
    node_.warn(is_private.error().message);
}

std::shared_ptr<const tokens> client_authenticator::current_tokens() {
  const std::lock_guard lock(mutex_);
  return tokens_;
}

void client_authenticator::install(tokens loaded) {
  trusted_tokens_.assign(loaded.ids());
  const std::lock_guard lock(mutex_);
  tokens_ = std::make_shared<const tokens>(std::move(loaded));
}

// Reloads the tokens file if it has changed. If the file cannot be read, all tokens are rejected (fail
// closed), because keeping the previous tokens could keep a revoked one valid.
void client_authenticator::reload_tokens() {
  const auto version = security::file_version(config_.tokens);
  if (version == loaded_version_) return;
  const auto text = security::read_trusted_file(tokens_file_label, config_.tokens);
  if (!text) {
    if (loaded_version_) node_.warn(text.error().message + "; all tokens are rejected until this is fixed");
    install({});
    loaded_version_.reset();
    return;
  }
  loaded_version_ = version;
  install(tokens::parse(*text, config_.tokens));
  for (const auto& problem : tokens_->errors()) node_.warn(problem + "; the token on this line is rejected");
}

result<std::string> client_authenticator::authenticate(const credentials& presented) {
  if (!config_.tokens.empty() && !presented.authorization.empty())
    return authenticate_token(presented.authorization);
  if (!presented.certificate_principal.empty()) {
    if (is_external_principal(presented.certificate_principal)) return presented.certificate_principal;
    return error{code::unauthenticated,
                 "the gateway accepts only client and operator certificates, but this one identifies " +
                     presented.certificate_principal +
                     "; issue one with 'troupe certs issue NAME --kind client'"};
  }
  if (!config_.requires_credentials()) return std::string(principal_kind::anonymous);
  if (config_.authenticates_users())
    return error{code::unauthenticated,
                 "this gateway requires a token or other credentials; "
                 "sign in, or send the header Authorization: Bearer TOKEN"};
  if (config_.tokens.empty())
    return error{code::unauthenticated,
                 "this gateway requires a client certificate; connect over HTTPS and present one"};
  return error{code::unauthenticated,
               "this gateway requires a token; send the header Authorization: Bearer TOKEN"};
}

bool client_authenticator::has_known_token(const credentials& presented) {
  if (config_.tokens.empty()) return false;
  return current_tokens()->principal_of(parse_bearer_token(presented.authorization)).has_value();
}

result<std::string> client_authenticator::authenticate_token(std::string_view authorization) {
  const auto token = parse_bearer_token(authorization);
  if (token.empty())
    return error{code::unauthenticated, "unsupported Authorization header; send Authorization: Bearer TOKEN"};
  if (auto principal = current_tokens()->principal_of(token)) return *std::move(principal);
  if (const std::lock_guard lock(mutex_); runtime::now() >= next_log_at_) {
    next_log_at_ = runtime::now() + unknown_token_log_interval;
    node_.warn("the gateway rejected an unknown bearer token (logged at most once every 10 s)");
  }
  return error{code::unauthenticated,
               "unknown bearer token; tokens are listed in the file given by gateway.tokens"};
}

task<> client_authenticator::run() {
  while (!config_.tokens.empty()) {
    co_await sleep(http::credential_reload_interval);
    reload_tokens();
  }
}

}  // namespace troupe::gateway
