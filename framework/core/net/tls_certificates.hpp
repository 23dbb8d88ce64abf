// Certificate handling that is shared by node-to-node TLS and HTTPS: presenting a certificate, verifying the
// peer's chain, and extracting the peer's identity.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/principal.hpp>
#include <troupe/result.hpp>

#include "net/security/credentials.hpp"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX.
struct ssl_st;      // OpenSSL's SSL.

namespace troupe::net {

/// The identity that a peer has proven with a certificate.
struct certified_peer {
  principal identity;
  /// The earliest expiry in the verified chain, in seconds since the Unix epoch. The connection must be
  /// closed by then.
  std::int64_t expires = 0;
  std::string trust_anchor;  // The CA at which the chain ends; see `trust_anchor_of`.
};

/// Identifies a CA by a hash of its public key, so that it stays the same if its certificate is renewed.
std::string trust_anchor_of(const x509_st& authority);

/// Configures `context` to present the certificate in `key_pair`. Returns `invalid_argument` if OpenSSL
/// rejects it, for example because the key is too short.
result<void> present_certificate(ssl_ctx_st& context, const security::key_pair& key_pair);

/// Makes handshakes fail unless the peer presents a chain that leads to one of `authorities`.
void require_peer_certificate(ssl_ctx_st& context, const std::vector<security::certificate>& authorities);

/// Returns the peer's identity after a full handshake, taken from the single SPIFFE ID in its certificate.
/// The common name is ignored. The caller must still verify, with `check_same_cluster`, that the peer belongs
/// to this cluster. Returns `unauthenticated` if there is no verified certificate or no valid SPIFFE ID.
result<certified_peer> identify_peer(const ssl_st& session);

}  // namespace troupe::net
