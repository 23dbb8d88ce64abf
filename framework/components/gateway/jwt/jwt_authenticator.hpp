// Authenticates the JWTs of one issuer, and keeps its keys up to date from a file or a URL.
//
// The keys are reloaded periodically, and also when a token has an unknown key. Loads are at least a second
// apart, so forged tokens cannot flood the issuer. A token with an unknown key waits for the next load
// instead of failing, so that forged tokens cannot make a key rotation fail either. If a load fails, the
// previous keys stay in use.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "gateway/config/options.hpp"
#include "gateway/jwt/jwt_verifier.hpp"
#include "http/client.hpp"
#include "http/port/credential_set.hpp"
#include "http/port/shared_event.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::gateway {

/// Thread-safe. Its tasks may run on any `executor`.
class jwt_authenticator {
 public:
  /// `node` must outlive this object. Throws `std::runtime_error` if the keys are in a file that is
  /// unreadable or invalid.
  jwt_authenticator(const jwt_issuer& config, managed_node& node);

  const std::string& issuer() const { return config_.issuer; }
  /// Holds the valid values of `verified_jwt::signing_key`.
  const http::credential_set& trusted_keys() const { return trusted_keys_; }

  /// Reloads the keys until the task is destroyed. Call it once.
  task<> run();
  /// Calls `verify_jwt` with the current keys.
  result<verified_jwt> verify(std::string_view token) const;
  /// Errors: `unauthenticated`; `unavailable` if the token's key is unknown and the keys cannot be loaded.
  task<result<verified_jwt>> verify_after_key_load(std::string token);

 private:
  struct key_load {
    http::shared_event requested, finished;
  };

  std::shared_ptr<const key_set> keys() const;
  key_load next_load() const;
  /// Returns the next load, and makes later requests wait for the one after it.
  key_load begin_load();
  task<result<std::string>> fetch_keys();
  result<std::string> read_key_file() const;
  /// Replaces the keys with those in `text`. Returns an error, and keeps the keys, if there are none.
  result<void> install_keys(const result<std::string>& text);
  void record_load(const result<void>& outcome);
  duration reload_delay() const;

  const jwt_issuer config_;
  managed_node& node_;
  std::optional<http::client> client_;  // empty if the keys are in a file
  std::string keys_text_;               // the JWKS from which `keys_` was parsed; requests do not use it
  std::atomic<bool> is_failing_{false};
  std::atomic<std::size_t> waiting_requests_{0};
  http::credential_set trusted_keys_;
  mutable std::mutex mutex_;  // guards the following members
  std::shared_ptr<const key_set> keys_ = std::make_shared<const key_set>();
  /// The load that has not started yet. A load in progress could miss a brand-new key.
  key_load next_load_;
};

}  // namespace troupe::gateway
