// Traffic measurement in a private network namespace, whose loopback counters exclude unrelated processes.
#pragma once

#include <cstdint>

#include <troupe/result.hpp>

namespace troupe::bench {

/// Moves this process and its future children into a new network namespace that has only a loopback
/// interface. Returns `permission_denied` on failure, typically because the process is not root.
/// REQUIRES: The process is still single-threaded.
result<void> enter_network_namespace();

/// Returns the total number of bytes sent over the loopback interface, including headers.
std::uint64_t loopback_bytes();

}  // namespace troupe::bench
