// The certificate and the client CAs of the HTTPS port, which are reloaded when their files change.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include <troupe/time.hpp>

#include "net/tls_server.hpp"
#include "node/admin/managed_node.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::http {

/// Thread-safe.
class server_certificate {
 public:
  /// Loads the files that the options `certificate`, `certificate_key` and `client_ca` name, and throws
  /// `std::runtime_error` if that fails. `node` must outlive this object.
  server_certificate(const gateway::options& config, managed_node& node);

  /// Returns the TLS configuration. Checks the files for changes at most once per second. If the new files
  /// cannot be loaded, logs one warning and keeps the previous certificates.
  std::shared_ptr<const net::tls_server_config> current();
  /// Logs a warning about a rejected client certificate, at most once every ten seconds.
  void log_rejection(const error& reason);

 private:
  void reload_if_changed();
  void install(net::tls_server_config loaded);

  const security::certificate_files files_;
  managed_node& node_;
  std::mutex mutex_;  // guards the following members
  std::string loaded_version_;
  std::shared_ptr<const net::tls_server_config> tls_;
  std::string reload_error_;
  time_point next_check_{}, next_warning_{};
};

}  // namespace troupe::http
