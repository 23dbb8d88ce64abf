// Reads the CPU time of a process.
#pragma once

#include <ctime>

#include <sys/types.h>

namespace bench {

/// Returns the user plus system CPU time of `process` in seconds, or 0 if the process does not exist.
inline double process_cpu_seconds(pid_t process) {
  clockid_t cpu_clock{};
  timespec used{};
  if (clock_getcpuclockid(process, &cpu_clock) != 0 || clock_gettime(cpu_clock, &used) != 0) return 0;
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

}  // namespace bench
