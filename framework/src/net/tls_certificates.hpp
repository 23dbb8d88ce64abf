// The certificate rules that links and HTTPS share: how a TLS endpoint presents its certificate, verifies the
// peer's chain, and derives the peer's identity.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/base/principal.hpp>
#include <troupe/base/result.hpp>

#include "security/credentials.hpp"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX
struct ssl_st;      // and SSL

namespace troupe::net {

/// The identity that a peer has proven with a certificate.
struct certified_peer {
  principal identity;
  /// The earliest expiry in the verified chain, in seconds since 1970. The connection must end then.
  std::int64_t expires = 0;
};

/// Makes `context` present `own`. Errors: invalid_argument if OpenSSL rejects it, for example for a short
/// key.
result<void> present_certificate(ssl_ctx_st& context, const security::key_pair& own);

/// Makes handshakes fail unless the peer presents a chain that leads to one of `authorities`.
void require_peer_certificate(ssl_ctx_st& context, const std::vector<security::certificate>& authorities);

/// Identifies the peer after a full handshake, by the one SPIFFE ID in its certificate. The common name is
/// ignored. The caller must still apply `check_same_cluster`. Errors: unauthenticated.
result<certified_peer> identify_peer(const ssl_st& session);

}  // namespace troupe::net
