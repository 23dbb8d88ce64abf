// Checks that a peer's certificate belongs to this cluster, because several clusters may share a CA.
#pragma once

#include <string>

#include <troupe/principal.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// Returns `permission_denied` if the trust domain of `peer` is not `cluster`.
inline result<void> check_same_cluster(const principal& peer, const std::string& cluster) {
  if (peer.cluster == cluster) return {};
  return {code::permission_denied, "the certificate of " + to_string(peer) + " is not valid in cluster '" +
                                       cluster + "'; check the address, or issue one for this cluster"};
}

}  // namespace troupe
