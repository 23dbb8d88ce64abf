// The cores and the memory that this process may use within its container's limits, and how much it uses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::os {

/// Returns the number of cores in the process's CPU affinity, or its cgroup's CPU limit if that is lower. The
/// result is at least 1.
std::size_t usable_cores();
/// Returns the physical memory in bytes, or the cgroup's memory limit if that is lower.
std::uint64_t usable_memory();

/// Returns the lowest CPU limit of the process's cgroup (v1 or v2) and its ancestors, rounded up to whole
/// cores, or nothing without a limit. `root` is the directory that contains `proc` and `sys`.
std::optional<std::size_t> cgroup_cpu_limit(const std::filesystem::path& root = "/");

/// Returns the CPU time of all threads since the process started, in user and kernel mode.
duration cpu_time();
/// Returns the resident set size in bytes, or 0 if /proc cannot be read.
std::uint64_t resident_bytes();

/// Releases malloc's cached free memory before a large message of size `bytes` is copied or encoded. malloc
/// maps new pages for a very large block instead of reusing its cache, so this lowers peak memory use. Does
/// nothing unless the container is nearly full, and can then take several milliseconds. Thread-safe.
void release_free_memory_before_copying(std::size_t bytes);

}  // namespace troupe::os
