// The client side of TLS 1.2 and 1.3 for servers outside the cluster, such as HTTPS servers.
#pragma once

#include <memory>
#include <string>

#include "net/tls_session.hpp"

namespace troupe::http {

/// The root certificates that a client trusts. Copies are cheap. Thread-safe.
class tls_client_config {
 public:
  /// Trusts the certificates in the PEM file `authority_path`, or the system's if the path is empty. Presents
  /// the certificate in `own`, if it names one. Errors: those of `security::read_authorities`,
  /// `security::read_key_pair` and `net::present_certificate`.
  static result<tls_client_config> read(const std::string& authority_path,
                                        const security::certificate_files& own = {});

 private:
  friend class tls_client_session;
  std::shared_ptr<ssl_ctx_st> context_;
};

class tls_client_session : public net::tls_session {
 public:
  /// The handshake fails unless the server has a trusted certificate for `host`, a DNS name or an IP address.
  /// `config` need not outlive the session. REQUIRES: `host` is not empty, and has no null byte.
  tls_client_session(const tls_client_config& config, const std::string& host);

  /// Offers HTTP/2, and no other protocol, with ALPN (RFC 7301). Call it before the handshake.
  void offer_http2();
  using tls_session::continue_handshake;
};

}  // namespace troupe::http
