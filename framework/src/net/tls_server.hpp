// The server side of TLS 1.2 and 1.3 for clients outside the cluster, such as HTTPS clients.
//
// These classes perform no I/O; the caller transfers the encrypted bytes. Client certificates follow the same
// rules as between nodes (tls_certificates.hpp).
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/tls_certificates.hpp"
#include "net/transport_socket.hpp"

namespace troupe::net {

/// The TLS configuration that all connections of a server share. Copies are cheap. Thread-safe.
class tls_server_config {
 public:
  /// Reads the server's key and certificate chain. If `files.authority` is set, every client must present a
  /// certificate that one of those CAs issued to a principal of `cluster`. Returns an error that names the
  /// file if a file cannot be loaded, and `invalid_argument` if the server's certificate has expired.
  static result<tls_server_config> read(const security::certificate_files& files, std::string cluster);

  /// Returns true if the CA with this fingerprint is trusted. See `tls_server_session::trust_anchor`.
  bool trusts(const std::string& trust_anchor) const { return trust_anchors_.contains(trust_anchor); }
  /// Returns the validity period of the server's own certificate.
  security::validity_period validity() const;

 private:
  friend class tls_server_session;
  std::shared_ptr<ssl_ctx_st> context_;
  std::string cluster_;
  std::set<std::string> trust_anchors_;
};

/// The TLS state of one connection. After every call, the caller must send the bytes from `take_output`, in
/// order. Not thread-safe.
class tls_server_session {
 public:
  /// `config` need not outlive the session.
  explicit tls_server_session(const tls_server_config& config);

  /// Enables ALPN (RFC 7301). `protocols` lists the names in order of preference, each preceded by its length
  /// in one byte, and must outlive the session. The handshake fails if a client offers only other protocols.
  void enable_alpn(const char* protocols);

  /// Adds bytes received from the client. Call it only after `handshake` or `read` has requested more input.
  void receive(std::span<const std::byte> encrypted);
  /// Removes and returns the bytes to send to the client.
  std::vector<std::byte> take_output() { return std::exchange(output_, {}); }

  /// Continues the handshake. Returns true when it is complete, and false if it needs more input. Fails with
  /// `unauthenticated` if the client's certificate is not acceptable, and with `unavailable` for any other
  /// reason.
  result<bool> handshake();
  /// The protocol that ALPN selected during the handshake. Empty if either side did not use ALPN.
  std::string_view protocol() const;
  /// The client's identity after the handshake. Empty only if the server does not require client
  /// certificates.
  const std::optional<certified_peer>& peer() const { return peer_; }
  /// The fingerprint of the CA at which the client's chain ends. REQUIRES: `peer` is not empty.
  std::string trust_anchor() const;

  /// Decrypts into `plaintext`, which must not be empty. The outcome is `ok`, `want_read`, `closed` or
  /// `failed`.
  io_result read(std::span<std::byte> plaintext);
  /// Encrypts all of `plaintext`. Returns false if the session has failed.
  [[nodiscard]] bool write(std::span<const std::byte> plaintext);
  /// Notifies the client that nothing more will be written.
  void close();

 private:
  void collect_output();
  error handshake_failure() const;

  /// OpenSSL counts references too, but ThreadSanitizer cannot see that, and would report the last release as
  /// a race.
  std::shared_ptr<ssl_ctx_st> context_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> session_;
  std::string cluster_;
  std::optional<certified_peer> peer_;
  std::vector<std::byte> output_;
};

}  // namespace troupe::net
