// The values of the option `tls`: how a peer must authenticate.
#pragma once

#include <cstdint>

namespace troupe::net {

enum class tls_mode : std::uint8_t {
  strict,      // like this node: with a certificate if this node has one, otherwise with the cluster's key
  keys,        // the cluster's key is also accepted
  permissive,  // peers without TLS are also accepted, and are connected to without it
};

}  // namespace troupe::net
