// The certificate and the client CAs of the HTTPS port, which are reloaded when their files change.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include <troupe/time.hpp>

#include "http/port/credential_set.hpp"
#include "http/tls_server.hpp"
#include "node/admin/managed_node.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::http {

/// Thread-safe.
class server_certificate {
 public:
  /// Loads the files that the options `certificate`, `certificate_key` and `client_ca` name, and throws
  /// `std::runtime_error` if that fails. `node` must outlive this object.
  server_certificate(const gateway::options& config, managed_node& node);

  /// Reloads the files until the task is destroyed. If they cannot be loaded, logs one warning and keeps the
  /// previous certificates. Call it once.
  task<> run();
  /// Holds the valid values of `net::certified_peer::trust_anchor`.
  const credential_set& client_authorities() const { return client_authorities_; }
  std::shared_ptr<const tls_server_config> current();
  /// Logs a warning about a rejected client certificate, at most once every ten seconds.
  void log_rejection(const error& reason);

 private:
  void install(tls_server_config loaded);

  const security::certificate_files files_;
  managed_node& node_;
  std::string loaded_version_, reload_error_;
  credential_set client_authorities_;
  std::mutex mutex_;  // guards the following members
  std::shared_ptr<const tls_server_config> tls_;
  time_point next_warning_{};
};

}  // namespace troupe::http
