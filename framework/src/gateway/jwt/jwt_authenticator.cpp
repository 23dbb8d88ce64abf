#include "gateway/jwt/jwt_authenticator.hpp"

#include <algorithm>
#include <cstdint>
#include <stdexcept>
#include <utility>

#include <kj/compat/tls.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/escape.hpp"
#include "base/url.hpp"
#include "gateway/client_connection.hpp"
#include "gateway/jwt/jwt_verifier.hpp"
#include "runtime/clock.hpp"
#include "security/private_file.hpp"

namespace troupe::gateway {

namespace {

constexpr auto min_key_load_interval = 1 * kj::SECONDS;
constexpr auto key_retry_interval = 5 * kj::SECONDS;
constexpr auto key_fetch_timeout = 5 * kj::SECONDS;
constexpr std::uint64_t max_key_set_bytes = 1u << 20;

/// Returns a client that verifies HTTPS servers against the system's trust store.
kj::Own<kj::HttpClient> make_key_client(kj::Timer& timer, kj::Network& network,
                                        const kj::HttpHeaderTable& table) {
  kj::TlsContext::Options tls_options;
  tls_options.useSystemTrustStore = true;
  auto tls = kj::heap<kj::TlsContext>(kj::mv(tls_options));
  auto tls_network = tls->wrapNetwork(network).attach(kj::mv(tls));
  kj::HttpClientSettings settings;
  settings.idleTimeout = 0 * kj::SECONDS;  // a reused connection could be closing, which would fail the fetch
  return kj::newHttpClient(timer, table, network, *tls_network, settings).attach(kj::mv(tls_network));
}

error keys_unavailable() {
  return {code::unavailable, "the gateway cannot load the keys that verify JWTs; see its log"};
}

}  // namespace

jwt_authenticator::jwt_authenticator(const jwt_options& config, const node_interface& node, kj::Timer& timer,
                                     kj::Network& network, const kj::HttpHeaderTable& table)
    : config_(config), node_(node), timer_(timer), table_(table) {
  if (parse_http_url(config.jwks))
    client_ = make_key_client(timer, network, table);
  else if (const auto loaded = install_keys(read_key_file()); !loaded)
    throw std::runtime_error(loaded.error().message);
}

kj::Promise<void> jwt_authenticator::run() {
  load_requested_ = kj::heap<signal>();
  auto finished = std::exchange(next_load_finished_, kj::heap<signal>());
  return fetch_keys()
      .then([this, finished = kj::mv(finished)](const result<std::string>& text) mutable {
        record_load(install_keys(text));
        finished->pair.fulfiller->fulfill();
        auto is_due = timer_.afterDelay(reload_delay()).exclusiveJoin(load_requested_->fired.addBranch());
        return kj::joinPromises(kj::arr(kj::mv(is_due), timer_.afterDelay(min_key_load_interval)));
      })
      .then([this] { return run(); });
}

kj::Duration jwt_authenticator::reload_delay() const {
  if (client_.get() == nullptr || keys_.empty()) return min_key_load_interval;
  const auto interval = to_kj(config_.refresh_interval);
  return is_failing_ ? std::min(interval, key_retry_interval) : interval;
}

result<std::string> jwt_authenticator::read_key_file() const {
  return security::read_trusted_file("the key file", config_.jwks);
}

kj::Promise<result<std::string>> jwt_authenticator::fetch_keys() {
  if (client_.get() == nullptr) return read_key_file();
  auto fetched =
      kj::evalNow([this] {
        return client_->request(kj::HttpMethod::GET, config_.jwks.c_str(), kj::HttpHeaders(table_)).response;
      }).then([](kj::HttpClient::Response&& response) -> kj::Promise<result<std::string>> {
        if (response.statusCode != 200)
          return result<std::string>(code::unavailable, "HTTP status " + std::to_string(response.statusCode));
        return response.body->readAllText(max_key_set_bytes)
            .attach(kj::mv(response.body))
            .then([](const kj::String& text) {
              return result<std::string>(std::string(text.begin(), text.size()));
            });
      });
  return timer_.timeoutAfter(key_fetch_timeout, kj::mv(fetched)).catch_([](const kj::Exception& failure) {
    return result<std::string>(code::unavailable, wire::describe_exception(failure));
  });
}

result<void> jwt_authenticator::install_keys(const result<std::string>& text) {
  if (text && !keys_.empty() && *text == keys_text_) return {};
  auto parsed = text ? key_set::parse(*text) : text.error();
  if (!parsed)  // The URL's query is left out, because it may hold a secret.
    return {parsed.error().code, "cannot load the JWT keys from " + std::string(without_query(config_.jwks)) +
                                     " (gateway.jwt.jwks): " + escape_log_entry(parsed.error().message)};
  keys_ = *std::move(parsed);
  keys_text_ = *text;
  return {};
}

void jwt_authenticator::record_load(const result<void>& outcome) {
  if (std::exchange(is_failing_, !outcome) == !outcome) return;
  if (outcome) return node_.warn("loaded the JWT keys after an earlier failure");
  node_.warn(outcome.error().message +
             (keys_.empty() ? "; the gateway is not ready until it can" : "; the previous keys stay in use"));
}

result<void> jwt_authenticator::check_ready() const {
  if (!keys_.empty()) return {};
  return {code::unavailable, "the gateway has not loaded the keys that verify JWTs (gateway.jwt.jwks)"};
}

kj::Promise<result<authentication>> jwt_authenticator::authenticate(std::string token) {
  const auto has_unknown_key = [](const result<authentication>& outcome) {
    return !outcome && outcome.error().code == code::not_found;
  };
  if (auto outcome = verify_jwt(token, keys_, config_, runtime::wall_time()); !has_unknown_key(outcome))
    return outcome;
  load_requested_->pair.fulfiller->fulfill();
  return next_load_finished_->fired.addBranch().then(
      [this, has_unknown_key, token = std::move(token)]() -> result<authentication> {
        auto outcome = verify_jwt(token, keys_, config_, runtime::wall_time());
        if (!has_unknown_key(outcome)) return outcome;
        return is_failing_ ? keys_unavailable() : error{code::unauthenticated, outcome.error().message};
      });
}

}  // namespace troupe::gateway
