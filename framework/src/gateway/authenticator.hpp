// Authentication at the gateway: maps a bearer token or a client certificate to a principal.
//
// The gateway does not authorize. It forwards the principal with each call, and the node that executes the
// call applies its rules (security/authorization/authorizer.hpp). Use only on the gateway's thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/node_interface.hpp"
#include "gateway/tokens.hpp"

namespace troupe::gateway {

struct credentials {
  std::string authorization;  // the Authorization header; empty if there is none
  std::string certified;      // the principal in a verified client certificate; empty if there is none
};

class authenticator {
 public:
  /// All arguments outlive it. Throws std::runtime_error if the tokens file is unreadable or has an invalid
  /// line.
  authenticator(const options& config, const node_interface& node, kj::Timer& timer);

  /// "client:NAME", "operator:NAME" or "anonymous". A token takes precedence over a certificate. If no tokens
  /// are configured, the Authorization header is ignored, because a proxy may have passed it on. Errors:
  /// unauthenticated.
  result<std::string> authenticate(const credentials& presented);

  /// Never resolves. Fails with DISCONNECTED within two seconds after `presented` stops authenticating
  /// `principal`, so that revoking or reassigning a token also ends the streams that it opened.
  kj::Promise<void> fail_when_revoked(credentials presented, std::string principal);

 private:
  result<std::string> authenticate_token(std::string_view authorization);
  void reload_tokens();

  const options& config_;
  const node_interface& node_;
  kj::Timer& timer_;
  tokens tokens_;
  std::optional<std::string> loaded_version_;  // of the tokens file; nothing while it is unreadable
  kj::TimePoint next_reload_at_;
  kj::TimePoint next_log_at_;  // of an unknown token
};

}  // namespace troupe::gateway
