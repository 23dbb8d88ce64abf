// Authenticates JWTs, and keeps the issuer's keys up to date from a file or a URL.
//
// The keys are reloaded periodically, and also when a token has an unknown key. Loads are at least a second
// apart, so forged tokens cannot flood the issuer. A token with an unknown key waits for the next load
// instead of failing, so that forged tokens cannot make a key rotation fail either. If a load fails, the
// previous keys stay in use.
#pragma once

#include <atomic>
#include <functional>
#include <string>

#include <troupe/async_event.hpp>
#include <troupe/authenticator.hpp>
#include <troupe/gateway/interface/jwt_options.hpp>

#include "gateway/jwt/key_set.hpp"
#include "gateway/node_interface.hpp"

namespace troupe::gateway {

/// Downloads `url`, and passes the body to `on_done`, on any thread.
using url_fetcher =
    std::function<void(const std::string& url, std::function<void(result<std::string>)> on_done)>;

/// Must be used only on the gateway's executor, except for `check_ready`.
class jwt_authenticator {
 public:
  /// The references must outlive this object. Throws `std::runtime_error` if the keys are in a file that is
  /// unreadable or invalid.
  jwt_authenticator(const jwt_options& config, const node_interface& node, url_fetcher fetch_url);

  /// Reloads the keys until the task is destroyed.
  task<> run();
  /// Returns `unavailable` until keys have been loaded. Thread-safe.
  result<void> check_ready() const;
  /// Errors: `unauthenticated`; `unavailable` if the token's key is unknown and the keys cannot be loaded.
  task<result<authentication>> authenticate(std::string token);

 private:
  task<result<std::string>> fetch_keys();
  result<std::string> read_key_file() const;
  /// Replaces the keys with those in `text`. Returns an error, and keeps the keys, if there are none.
  result<void> install_keys(const result<std::string>& text);
  void record_load(const result<void>& outcome);
  duration reload_delay() const;

  const jwt_options& config_;
  const node_interface& node_;
  url_fetcher fetch_url_;  // empty if the keys are in a file
  key_set keys_;
  std::string keys_text_;  // the JWKS from which `keys_` was parsed
  bool is_failing_ = false;
  std::atomic<bool> has_keys_{false};
  async_event load_requested_;
  /// Is set when a load that has not started yet finishes. A load in progress could miss a brand-new key.
  async_event next_load_finished_;
};

}  // namespace troupe::gateway
