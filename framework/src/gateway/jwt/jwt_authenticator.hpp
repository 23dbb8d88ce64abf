// Authenticates JWTs, and keeps the issuer's keys up to date from a file or a URL.
//
// The keys are reloaded periodically, and also when a token has an unknown key. Loads are at least a second
// apart, so forged tokens cannot flood the issuer. A token with an unknown key waits for the next load
// instead of failing, so that forged tokens cannot make a key rotation fail either. If a load fails, the
// previous keys stay in use.
#pragma once

#include <string>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <troupe/authenticator.hpp>
#include <troupe/gateway/interface/jwt_options.hpp>

#include "gateway/jwt/key_set.hpp"
#include "gateway/node_interface.hpp"

namespace troupe::gateway {

/// Must be used only on the gateway's thread.
class jwt_authenticator {
 public:
  /// The arguments must outlive this object. Throws `std::runtime_error` if the keys are in a file that is
  /// unreadable or invalid.
  jwt_authenticator(const jwt_options& config, const node_interface& node, kj::Timer& timer,
                    kj::Network& network, const kj::HttpHeaderTable& table);

  /// Reloads the keys until the promise is destroyed.
  kj::Promise<void> run();
  /// Returns `unavailable` until keys have been loaded.
  result<void> check_ready() const;
  /// Errors: `unauthenticated`; `unavailable` if the token's key is unknown and the keys cannot be loaded.
  kj::Promise<result<authentication>> authenticate(std::string token);

 private:
  /// A one-time event that several promises can wait for.
  struct signal {
    kj::PromiseFulfillerPair<void> pair = kj::newPromiseAndFulfiller<void>();
    kj::ForkedPromise<void> fired = pair.promise.fork();
  };

  kj::Promise<result<std::string>> fetch_keys();
  result<std::string> read_key_file() const;
  /// Replaces the keys with those in `text`. Returns an error, and keeps the keys, if there are none.
  result<void> install_keys(const result<std::string>& text);
  void record_load(const result<void>& outcome);
  kj::Duration reload_delay() const;

  const jwt_options& config_;
  const node_interface& node_;
  kj::Timer& timer_;
  const kj::HttpHeaderTable& table_;
  kj::Own<kj::HttpClient> client_;  // null if the keys are in a file
  key_set keys_;
  std::string keys_text_;  // the JWKS from which `keys_` was parsed
  bool is_failing_ = false;
  kj::Own<signal> load_requested_ = kj::heap<signal>();
  /// Fires when a load that has not started yet finishes. A load in progress could miss a brand-new key.
  kj::Own<signal> next_load_finished_ = kj::heap<signal>();
};

}  // namespace troupe::gateway
