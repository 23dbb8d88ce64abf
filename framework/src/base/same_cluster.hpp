// The rule that a certificate is valid in one cluster only, even if several clusters share a CA.
#pragma once

#include <string>

#include <troupe/base/principal.hpp>
#include <troupe/base/result.hpp>

namespace troupe {

/// Errors: permission_denied if the trust domain of `peer` is not `cluster`.
inline result<void> check_same_cluster(const principal& peer, const std::string& cluster) {
  if (peer.cluster == cluster) return {};
  return {code::permission_denied, "the certificate is of " + to_string(peer) + ", and this is cluster '" +
                                       cluster + "': check the address, or give out one of this cluster"};
}

}  // namespace troupe
