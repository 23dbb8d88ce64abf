// The answers to readiness probes, derived from this node's view of the membership.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/membership/swim/member.hpp>

#include "membership/gossip_actor.hpp"

namespace troupe {

/// Succeeds if the node `name` has joined its cluster, is in the mode `ready` and has no stuck service.
result<void> readiness_of(const membership::gossip_actor::report& seen, const std::string& name);

/// Succeeds if at least one live member in the mode `ready` serves `service` and is not stuck in it.
result<void> service_readiness(const std::vector<membership::member>& members, const std::string& service);

}  // namespace troupe
