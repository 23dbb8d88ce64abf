// TLS termination. Serves another protocol over TLS, and reloads the certificate files when they change.
#pragma once

#include <cstdint>
#include <string>

#include <kj/common.h>
#include <kj/timer.h>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/node_interface.hpp"
#include "gateway/protocol.hpp"
#include "net/tls_server.hpp"

namespace troupe::gateway {

class tls_protocol final : public protocol {
 public:
  /// Loads the files that the options `certificate`, `certificate_key` and `client_ca` name, and throws
  /// `std::runtime_error` if that fails. `node` and `timer` must outlive this object.
  tls_protocol(const options& config, const node_interface& node, kj::Timer& timer, kj::Own<protocol> inner);

  /// Performs the TLS handshake, then serves the connection with the inner protocol. That protocol receives
  /// the identity in the client's certificate, such as "client:web", or an empty string without mTLS. Closes
  /// the connection if the certificate is rejected, any certificate in its chain expires, or its CA is no
  /// longer trusted.
  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          const std::string& certificate_principal) override;
  kj::Promise<void> drain() override { return inner_->drain(); }

 private:
  /// Reloads the certificate files if they have changed, checking at most once per second. If the new files
  /// cannot be loaded, logs one warning and keeps the previous certificates.
  void reload_if_changed();
  /// Logs a warning about a rejected certificate, at most once every ten seconds.
  void log_rejection(const error& reason);
  /// Resolves when a client's certificate is no longer valid: the wall clock has reached `expiry` (in seconds
  /// since the Unix epoch), or the root certificate `trust_anchor` has been removed from the `client_ca`
  /// file. This is detected within two seconds.
  kj::Promise<void> wait_until_untrusted(std::int64_t expiry, std::string trust_anchor);

  const security::certificate_files files_;
  const node_interface& node_;
  kj::Timer& timer_;
  kj::Own<protocol> inner_;
  std::string loaded_version_;
  net::tls_server_config tls_;
  std::string reload_error_;
  kj::TimePoint next_check_ = kj::origin<kj::TimePoint>();
  kj::TimePoint next_warning_ = kj::origin<kj::TimePoint>();
};

}  // namespace troupe::gateway
