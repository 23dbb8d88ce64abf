// The TLS 1.3 context that all connections of an event loop share, based on OpenSSL. Peers authenticate with
// the cluster key or with certificates (mTLS).
//
// With the cluster key, both sides prove possession of an external pre-shared key (RFC 8446, 4.2.11; RFC
// 9257). The PSK is derived from a key in the keyring, which also encrypts gossip, and is identified by that
// key's id. An X25519 key exchange provides forward secrecy. The cipher is AES-128-GCM, the fastest one that
// every TLS 1.3 implementation supports. Session tickets are disabled.
//
// A node dials with the first key in its keyring. If one side missed a key rotation, the peer may reject that
// key. The node then tries its other keys in order, including retired ones. The connection's owner decides
// what a peer with a retired key may do (see `peer_auth` in transport_socket.hpp).
//
// With certificates, each side presents a chain that leads to a root that the other side trusts. This also
// proves the peer's identity. A node that has a certificate does not accept the cluster key instead, unless
// `tls_mode` relaxes this while a running cluster migrates to keys or certificates.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/options/network.hpp>

#include "net/security/cipher.hpp"
#include "net/security/credentials.hpp"
#include "net/security/key.hpp"
#include "net/security/keyring.hpp"
#include "net/transport_socket.hpp"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX.

namespace troupe::net {

/// All member functions except the constructor must be called on the event loop thread.
class tls {
 public:
  /// If there is neither a key nor a certificate, the node uses plaintext and responds to TLS handshakes with
  /// an alert.
  explicit tls(const security::keyring& keys, std::optional<security::credentials> credentials = std::nullopt,
               tls_mode mode = tls_mode::strict);
  tls(const tls&) = delete;
  tls& operator=(const tls&) = delete;

  /// How long a connection stays open after its key is retired or its peer's CA is removed. The caller uses
  /// this time to learn of the change, to finish its calls, and to move its streams to a new connection.
  static constexpr std::int64_t revocation_grace_seconds = 30;

  /// Replaces the keys, and revokes the connections of retired keys. If a key has been erased, its
  /// connections get no grace period. `now` is in seconds since the Unix epoch.
  void set_keyring(const security::keyring& keys, std::int64_t now);
  /// Replaces the certificate and the trusted roots, and revokes the connections of removed roots. If a root
  /// returns within the grace period, its connections stay open.
  void set_credentials(security::credentials credentials, std::int64_t now);

  /// Creates a transport; usable as a `connector::transport_factory`. The transport must not outlive this
  /// object.
  std::unique_ptr<transport_socket> connect(int fd, side role, const endpoint& peer);

  // --- Used by `tls_transport_socket` ------------------------------------------------------------------

  /// The session id context. OpenSSL requires it to match between the SSL_CTX and each PSK session.
  static constexpr unsigned char session_context = 0;

  struct pre_shared_key {
    std::string name;  // The id of the cluster key, used as the PSK identity.
    peer_auth auth;
    security::key bytes;
    std::int64_t trusted_until;  // For the connections that were opened before the key was retired.
  };
  bool is_enabled() const { return is_enabled_; }
  bool has_certificate() const { return credentials_.has_value(); }
  /// The earliest expiry in this node's own certificate chain, in seconds since the Unix epoch.
  std::int64_t own_chain_expiry() const { return credentials_ ? credentials_->not_after : INT64_MAX; }
  /// Changes whenever this node starts to present other credentials in its handshakes.
  std::uint64_t generation() const { return generation_; }
  /// Returns when the connections with this `certified_peer::trust_anchor` must be closed, or INT64_MAX.
  std::int64_t trusted_until(const std::string& trust_anchor) const;
  bool accepts_keys() const { return !credentials_ || mode_ != tls_mode::strict; }
  /// Returns the key to offer when dialing `peer`. Returns null if no usable key is left or key
  /// authentication is disabled.
  const pre_shared_key* key_for(const endpoint& peer) const;
  const pre_shared_key* find_key(std::string_view name) const;
  /// Records that `peer` rejected the pre-shared key `offered`, so that the next connection to `peer` tries
  /// the next key. Returns false if no key is left to try.
  bool try_next_key(const endpoint& peer, const pre_shared_key& offered);
  /// Records that `peer` does not support TLS. Returns true if the next connection to it will use plaintext.
  bool try_plaintext(const endpoint& peer);
  /// Records that `peer` accepted a handshake, so that the next connection to it offers the first pre-shared
  /// key again.
  void on_accepted_by(const endpoint& peer) { next_key_index_.erase(peer); }
  ssl_ctx_st& context() const { return *context_; }

 private:
  std::shared_ptr<ssl_ctx_st> make_context() const;

  std::optional<security::credentials> credentials_;
  tls_mode mode_;
  std::shared_ptr<ssl_ctx_st> context_;
  security::cipher key_deriver_;
  bool is_enabled_;
  std::vector<pre_shared_key> keys_;                   // In keyring order.
  std::map<std::string, std::int64_t> trust_anchors_;  // See `trusted_until`.
  std::uint64_t generation_ = 0;
  /// For each peer that rejected a key, the index in `keys_` of the key to offer next.
  std::map<endpoint, std::size_t> next_key_index_;
  std::set<endpoint> plaintext_peers_;  // The peers whose next connection uses plaintext.
};

}  // namespace troupe::net
