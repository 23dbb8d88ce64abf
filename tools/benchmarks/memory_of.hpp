// How much memory a process has, for the benchmarks.
#pragma once

#include <fstream>
#include <string>

#include <sys/types.h>

namespace bench {

/// In bytes: VmRSS and VmHWM of proc(5). Zero of a process that is not there.
struct memory {
  double resident = 0;
  double peak = 0;
};

inline memory memory_of(pid_t process) {
  std::ifstream file("/proc/" + std::to_string(process) + "/status");
  memory kib;
  for (std::string word; file >> word;)
    if (word == "VmRSS:" || word == "VmHWM:") file >> (word == "VmRSS:" ? kib.resident : kib.peak);
  return {kib.resident * 1024, kib.peak * 1024};
}

}  // namespace bench
