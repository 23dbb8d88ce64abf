// Tests of how the CPU limit of a container is read from its cgroup files.
#include "base/os/resource_limits.hpp"

#include <fstream>
#include <map>
#include <string>

#include <doctest/doctest.h>
#include <unistd.h>

namespace {

/// Returns the limit, or 0 for none. `files` has the contents of the files below /sys/fs/cgroup.
std::size_t cpu_limit_of(const std::string& membership, const std::map<std::string, std::string>& files) {
  const auto root = std::filesystem::temp_directory_path() / ("troupe-cgroup-" + std::to_string(::getpid()));
  const auto write = [](const std::filesystem::path& path, const std::string& text) {
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << '\n';
  };
  write(root / "proc/self/cgroup", membership);
  for (const auto& [name, text] : files) write(root / "sys/fs/cgroup" / name, text);
  const auto limit = troupe::os::cgroup_cpu_limit(root);
  std::filesystem::remove_all(root);
  return limit.value_or(0);
}

}  // namespace

TEST_CASE("the CPU limit is the lowest of a cgroup and its ancestors, rounded up") {
  CHECK(cpu_limit_of("0::/", {{"cpu.max", "250000 100000"}}) == 3);
  CHECK(cpu_limit_of("0::/", {{"cpu.max", "1000 100000"}}) == 1);
  CHECK(cpu_limit_of("0::/pod/app",
                     {{"pod/cpu.max", "400000 100000"}, {"pod/app/cpu.max", "800000 100000"}}) == 4);
  CHECK(cpu_limit_of(
            "5:memory:/x\n3:cpu,cpuacct:/docker/1",
            {{"cpu,cpuacct/cpu.cfs_quota_us", "200000"}, {"cpu,cpuacct/cpu.cfs_period_us", "100000"}}) == 2);
}

TEST_CASE("unlimited, missing and malformed cgroup files mean no CPU limit") {
  CHECK(cpu_limit_of("0::/", {{"cpu.max", "max 100000"}}) == 0);
  CHECK(cpu_limit_of("0::/", {{"cpu.max", "100000 0"}}) == 0);
  CHECK(cpu_limit_of("1:cpu:/", {{"cpu/cpu.cfs_quota_us", "-1"}, {"cpu/cpu.cfs_period_us", "100000"}}) == 0);
  CHECK(cpu_limit_of("", {}) == 0);
}
