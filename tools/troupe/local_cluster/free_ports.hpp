// Finds unused ports for the nodes of a local cluster.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::local {

/// Returns `count` ports that are currently free on 127.0.0.1 for both TCP and UDP, or fails with
/// `resource_exhausted`.
///
/// The ports are below the kernel's ephemeral range if possible, so that no outgoing connection takes a
/// node's port while the node restarts. The search starts at a random port, so concurrent searches are
/// unlikely to collide.
result<std::vector<std::uint16_t>> find_free_ports(std::size_t count);

}  // namespace troupe::local
