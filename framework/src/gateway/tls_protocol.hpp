// Serves another protocol over TLS, and reloads the certificate files when they change.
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
  /// Uses `certificate`, `certificate_key` and `client_ca` of `config`. `node` and `timer` must
  /// outlive this object. Throws std::runtime_error if the files cannot be used.
  tls_protocol(const options& config, const node_interface& node, kj::Timer& timer, kj::Own<protocol> inner);

  /// Passes the client's identity to the inner protocol as "KIND:NAME", or "" if certificates are not
  /// required. Closes the connection if the client's certificate is not acceptable, when any part of its
  /// chain expires, and when its CA is no longer trusted.
  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          const std::string& certified) override;
  kj::Promise<void> drain() override { return inner_->drain(); }

 private:
  /// Checks the files at most once a second. If they cannot be used, warns once and keeps the previous ones.
  void reload_if_changed();
  /// Warns about a rejected certificate, at most once in ten seconds.
  void log_rejection(const error& reason);
  /// Resolves within two seconds after the wall clock reaches `expiry` (seconds since 1970), or after
  /// `trust_anchor` is removed from the client authority file.
  kj::Promise<void> wait_until_untrusted(std::int64_t expiry, std::string trust_anchor);

  const security::certificate_files files_;
  const node_interface& node_;
  kj::Timer& timer_;
  kj::Own<protocol> inner_;
  std::string loaded_version_;
  net::tls_server_config tls_;
  std::string reload_problem_;
  kj::TimePoint next_check_ = kj::origin<kj::TimePoint>();
  kj::TimePoint next_warning_ = kj::origin<kj::TimePoint>();
};

}  // namespace troupe::gateway
