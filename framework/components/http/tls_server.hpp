// The server side of TLS 1.2 and 1.3 for clients outside the cluster, such as HTTPS clients.
//
// These classes perform no I/O; the caller transfers the encrypted bytes. Client certificates follow the same
// rules as between nodes (tls_certificates.hpp).
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "net/tls_session.hpp"

namespace troupe::http {

/// The TLS configuration that all connections of a server share. Copies are cheap. Thread-safe.
class tls_server_config {
 public:
  /// Reads the server's key and certificate chain. If `files.authority` is set, every client must present a
  /// certificate that one of those CAs issued to a principal of `cluster`. Returns an error that names the
  /// file if a file cannot be loaded, and `invalid_argument` if the server's certificate has expired.
  static result<tls_server_config> read(const security::certificate_files& files, std::string cluster);

  /// Returns the CAs of the clients; see `net::trust_anchor_of`.
  const std::set<std::string>& trust_anchors() const { return trust_anchors_; }
  /// Returns the validity period of the server's own certificate.
  security::validity_period validity() const;

 private:
  friend class tls_server_session;
  std::shared_ptr<ssl_ctx_st> context_;
  std::string cluster_;
  std::set<std::string> trust_anchors_;
};

class tls_server_session : public net::tls_session {
 public:
  /// `config` need not outlive the session.
  explicit tls_server_session(const tls_server_config& config);

  /// Enables ALPN (RFC 7301). `protocols` lists the names in order of preference, each preceded by its length
  /// in one byte, and must outlive the session. The handshake fails if a client offers only other protocols.
  void enable_alpn(const char* protocols);

  /// Like `continue_handshake`, but also identifies the client if the server requires certificates.
  result<bool> handshake();
  /// The protocol that ALPN selected during the handshake. Empty if either side did not use ALPN.
  std::string_view protocol() const;
  /// The client's identity after the handshake. Empty only if the server does not require client
  /// certificates.
  const std::optional<net::certified_peer>& peer() const { return peer_; }

 private:
  std::string cluster_;
  std::optional<net::certified_peer> peer_;
};

}  // namespace troupe::http
