// Reads the CPU time of a process from /proc.
#pragma once

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>

#include <unistd.h>

namespace bench {

/// Returns the user plus system CPU time of `process` in seconds, at a resolution of 10 ms. See `utime` and
/// `stime` in proc(5).
inline double process_cpu_seconds(pid_t process) {
  std::ifstream file("/proc/" + std::to_string(process) + "/stat");
  std::string line;
  std::getline(file, line);
  // Field 2 is the program name in parentheses and may contain spaces, so start after the last ')'.
  std::istringstream fields(line.substr(std::min(line.rfind(')') + 1, line.size())));
  std::string skipped;
  for (int field = 3; field < 14; ++field) fields >> skipped;
  double user = 0;
  double system = 0;
  fields >> user >> system;
  return (user + system) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

}  // namespace bench
