// TLS 1.3 for all links of one node, by OpenSSL: whoever has a key of the ring that seals gossip is a member,
// on links as in gossip. Where nodes have certificates, these say besides who each of them is.
//
// By the key: both sides prove it by an external pre-shared key (RFC 8446, 4.2.11; RFC 9257), which is
// derived from the ring's key and named by its id. X25519 goes with it, so that a key which is stolen later
// opens no recorded traffic. AES-128-GCM, as it is the quickest that every TLS 1.3 has. No tickets.
//
// A node dials with the first key of its ring. Whoever does not take it, since one of the two was away while
// the ring changed, is dialled with the next one, retired ones too: what may be said over a link that a
// retired key has opened is its owner's to decide (transport_socket.hpp, `proof`).
//
// By certificate: both sides show one, signed by a root that the other side believes. A node that has one
// takes no key in its place.
//
// While a running cluster gets its first key, or its first certificates, nodes can be told to take less.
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

#include <troupe/base/endpoint.hpp>
#include <troupe/net/tls_mode.hpp>

#include "net/transport_socket.hpp"
#include "security/cipher.hpp"
#include "security/credentials.hpp"
#include "security/key.hpp"
#include "security/keyring.hpp"

struct ssl_ctx_st;     // OpenSSL's SSL_CTX
struct bio_method_st;  // and BIO_METHOD

namespace troupe::net {

/// All but the constructor on the event loop.
class tls {
 public:
  /// Without a key and a certificate this node speaks plainly, and tells whoever speaks TLS to it.
  explicit tls(const security::keyring& keys, std::optional<security::credentials> own = std::nullopt,
               tls_mode of_peers = tls_mode::strict);
  tls(const tls&) = delete;
  tls& operator=(const tls&) = delete;
  ~tls();

  /// The ring has changed. Links that are open stay.
  void use(const security::keyring& keys);
  /// Its certificate or its roots have. Links that are open stay.
  void use(security::credentials own);

  /// As connector::connection_factory wants it. What it makes must not outlive this.
  std::unique_ptr<transport_socket> connect(int fd, side which, const endpoint& peer);

  // --- For its connections -----------------------------------------------------------------------------

  /// Of all sessions: OpenSSL compares it.
  static constexpr unsigned char session_context = 0;

  struct secret {
    std::string name;  // the key's id
    proof shows;
    security::key bytes;
  };
  bool is_on() const { return on_; }
  bool has_certificate() const { return own_.has_value(); }
  /// When the first certificate in this node's own chain expires, in seconds since 1970.
  std::int64_t own_chain_expiry() const { return own_ ? own_->ends : INT64_MAX; }
  bool takes_keys() const { return !own_ || of_peers_ != tls_mode::strict; }
  /// What to dial `peer` with. Null where every key was called stolen, or none is taken.
  const secret* secret_for(const endpoint& peer) const;
  const secret* find(std::string_view name) const;
  /// `peer` does not take `offered`: it is dialled with the next one. False: that was the last one.
  bool try_next(const endpoint& peer, const secret& offered);
  /// `peer` speaks no TLS. True: the next connection to it is a plain one.
  bool try_plainly(const endpoint& peer);
  /// `peer` has taken one.
  void taken_by(const endpoint& peer) { next_.erase(peer); }
  ssl_ctx_st& context() const { return *context_; }
  /// By which OpenSSL reads and writes them.
  const bio_method_st& pipe() const { return *pipe_; }

 private:
  struct deleter {
    void operator()(ssl_ctx_st* what) const;
    void operator()(bio_method_st* what) const;
  };

  std::unique_ptr<ssl_ctx_st, deleter> make_context() const;

  std::optional<security::credentials> own_;
  tls_mode of_peers_;
  std::unique_ptr<ssl_ctx_st, deleter> context_;
  std::unique_ptr<bio_method_st, deleter> pipe_;
  security::cipher deriving_;
  bool on_;
  std::vector<secret> secrets_;           // in the order of the ring
  std::map<endpoint, std::size_t> next_;  // which of them a peer is dialled with that refused those before
  std::set<endpoint> plainly_;            // whom the next connection to goes without
};

}  // namespace troupe::net
