// Reads the memory usage of a process from /proc.
#pragma once

#include <fstream>
#include <string>

#include <sys/types.h>

namespace bench {

/// Current and peak resident memory in bytes (`VmRSS` and `VmHWM` in proc(5)). Both are 0 if the process does
/// not exist.
struct memory_usage {
  double resident = 0;
  double peak = 0;
};

inline memory_usage process_memory(pid_t process) {
  std::ifstream file("/proc/" + std::to_string(process) + "/status");
  memory_usage kib;
  for (std::string word; file >> word;)
    if (word == "VmRSS:" || word == "VmHWM:") file >> (word == "VmRSS:" ? kib.resident : kib.peak);
  return {kib.resident * 1024, kib.peak * 1024};
}

}  // namespace bench
