// Authenticates clients and operators at the gateway. Maps a bearer token or a client certificate to a
// principal, such as "client:web". For end users, see http/http_authenticator.hpp.
//
// The gateway does not authorize calls. It forwards the principal with each call, and the node that executes
// the call applies its own authorization rules. See framework/docs/guides/security.md.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/task.hpp>

#include "gateway/node_interface.hpp"
#include "gateway/tokens.hpp"
#include "http/port/credential_set.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

struct credentials {
  std::string authorization;  // the Authorization header; empty if there is none
  /// The principal in a verified client certificate; empty if there is none.
  std::string certificate_principal;
};

/// Maps a client's bearer token or certificate to its identity. Thread-safe.
class client_authenticator {
 public:
  /// The arguments must outlive the authenticator. Throws `std::runtime_error` if the tokens file is
  /// unreadable or has an invalid line.
  client_authenticator(const options& config, const node_interface& node);

  /// Returns the principal: "client:NAME", "operator:NAME" or "anonymous". A token takes precedence over a
  /// certificate. If no tokens are configured, the Authorization header is ignored, because a proxy may have
  /// forwarded one that was not meant for the gateway.
  /// Errors: `unauthenticated`.
  result<std::string> authenticate(const credentials& presented);
  /// Returns true if `presented` has a token that the tokens file lists.
  bool has_known_token(const credentials& presented);

  /// Reloads the tokens file until the task is destroyed. Call it once.
  task<> run();
  /// Holds the `tokens::id_of` each valid token.
  const http::credential_set& trusted_tokens() const { return trusted_tokens_; }

 private:
  result<std::string> authenticate_token(std::string_view authorization);
  std::shared_ptr<const tokens> current_tokens();
  void install(tokens loaded);
  void reload_tokens();

  const options& config_;
  const node_interface& node_;
  /// The version of the tokens file that was last loaded. Empty if the file is unreadable.
  std::optional<std::string> loaded_version_;
  http::credential_set trusted_tokens_;
  std::mutex mutex_;                      // guards the following members
  std::shared_ptr<const tokens> tokens_;  // null if no tokens file is configured
  time_point next_log_at_{};              // rate-limits the warning about unknown tokens
};

}  // namespace troupe::gateway
