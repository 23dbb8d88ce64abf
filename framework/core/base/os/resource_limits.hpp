// The cores and the memory that this process may use, taking the limits of its container into account.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>

namespace troupe::os {

/// Returns the number of cores in the process's CPU affinity, or its cgroup's CPU limit if that is lower. The
/// result is at least 1.
std::size_t usable_cores();
/// Returns the physical memory in bytes, or the cgroup's memory limit if that is lower.
std::uint64_t usable_memory();

/// Returns the lowest CPU limit of the process's cgroup (v1 or v2) and its ancestors, rounded up to whole
/// cores, or nothing if there is none. `root` is the directory that contains `proc` and `sys`.
std::optional<std::size_t> cgroup_cpu_limit(const std::filesystem::path& root = "/");

}  // namespace troupe::os
