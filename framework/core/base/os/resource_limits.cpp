#include "base/os/resource_limits.hpp"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <string>
#include <vector>

#include <malloc.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::os {

namespace {

/// Returns the directories of the process's cgroup for `controller`, and of its ancestors. In a container,
/// some of them may not exist.
std::vector<std::filesystem::path> cgroup_directories(const std::filesystem::path& root,
                                                      const std::string& controller) {
  std::vector<std::filesystem::path> directories;
  std::ifstream cgroups(root / "proc/self/cgroup");
  // Each line has the form "id:controllers:path". The list of controllers is empty for cgroup v2.
  for (std::string id, controllers, path; std::getline(cgroups, id, ':') &&
                                          std::getline(cgroups, controllers, ':') &&
                                          std::getline(cgroups, path);) {
    if (!controllers.empty() && (',' + controllers + ',').find(',' + controller + ',') == std::string::npos)
      continue;
    directories.push_back(root / "sys/fs/cgroup" / controllers);
    for (const auto& part : std::filesystem::path(path).relative_path())
      directories.push_back(directories.back() / part);
  }
  return directories;
}

}  // namespace

std::optional<std::size_t> cgroup_cpu_limit(const std::filesystem::path& root) {
  std::optional<std::size_t> limit;
  for (const auto& directory : cgroup_directories(root, "cpu")) {
    std::int64_t quota = 0, period = 0;  // Without a limit, the quota is "max" in v2 and -1 in v1.
    if (!(std::ifstream(directory / "cpu.max") >> quota >> period)) {
      std::ifstream(directory / "cpu.cfs_quota_us") >> quota;
      std::ifstream(directory / "cpu.cfs_period_us") >> period;
    }
    if (quota <= 0 || period <= 0) continue;
    const auto cores = static_cast<std::size_t>((quota - 1) / period + 1);
    limit = std::min(limit.value_or(cores), cores);
  }
  return limit;
}

std::size_t usable_cores() {
  cpu_set_t affinity;
  const auto count = ::sched_getaffinity(0, sizeof affinity, &affinity) == 0
                         ? CPU_COUNT(&affinity)
                         : ::sysconf(_SC_NPROCESSORS_ONLN);
  const auto cores = static_cast<std::size_t>(std::max(count, 1L));
  return std::min(cores, cgroup_cpu_limit().value_or(cores));
}

std::uint64_t usable_memory() {
  auto bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  for (const auto& directory : cgroup_directories("/", "memory"))
    for (const auto* const file : {"memory.max", "memory.limit_in_bytes"})
      if (std::uint64_t limit = 0; std::ifstream(directory / file) >> limit) bytes = std::min(bytes, limit);
  return bytes;
}

duration cpu_time() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  return std::chrono::seconds(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         std::chrono::microseconds(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

std::uint64_t resident_bytes() {
  std::uint64_t virtual_pages = 0, resident_pages = 0;
  std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages;
  return resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

void release_free_memory_before_copying(std::size_t bytes) {
  if (bytes < (1u << 20)) return;
  static const auto threshold = usable_memory() / 4 * 3;
  if (resident_bytes() + 2 * bytes > threshold) (void)::malloc_trim(0);
}

}  // namespace troupe::os
