// What `troupe chaos` reads: calls, what is done to the cluster meanwhile, and what callers may notice of it.
// framework/docs/command.md has the file's keys.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>

namespace troupe::command {

struct chaos_step {
  std::string line;                // "kill cart-2"; empty: nothing is done
  std::vector<std::string> words;  // the same, as a shell splits it
  duration timeout = 1min;         // for the subcommand
  duration lasts = 1s;             // after the subcommand is done
};

struct chaos_plan {
  std::vector<std::pair<std::string, std::string>> calls;  // method, parameters; at least one
  double per_second = 100;                                 // of all together; 1 to 10,000
  std::vector<chaos_step> steps;                           // at least one
  std::vector<chaos_step> finally;                         // whatever became of those
  std::uint32_t errors_max = 0;                            // in all
  duration p99_max = duration::max();                      // in each step
};

/// Each step is a command line that the command takes. Throws stopped, naming file, line and key.
chaos_plan read_chaos_plan(const std::string& path);

}  // namespace troupe::command
