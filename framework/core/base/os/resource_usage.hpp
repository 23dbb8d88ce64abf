// The CPU time and the memory that this process uses.
#pragma once

#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::os {

/// Returns the CPU time of all threads since the process started, in user and kernel mode.
duration cpu_time();
/// Returns the resident set size in bytes, or 0 if /proc cannot be read.
std::uint64_t resident_bytes();

}  // namespace troupe::os
