// The values of the option `tls`, which sets how peers must authenticate. The relaxed modes let a running
// cluster migrate to keys or certificates.
#pragma once

#include <cstdint>

namespace troupe::net {

enum class tls_mode : std::uint8_t {
  /// Peers must present a certificate if this node has one, and the cluster key otherwise.
  strict,
  /// Peers may use the cluster key even if this node has a certificate.
  keys,
  /// Like the mode `keys`, accepts the cluster key in place of a certificate. Also allows plaintext
  /// connections to and from peers without TLS.
  permissive,
};

}  // namespace troupe::net
