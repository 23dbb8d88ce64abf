// The plan file of `troupe chaos`: the calls to make, the commands to run meanwhile, and the errors and
// latency that are acceptable. The file format is described in framework/docs/reference/cli.md.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "router/outgoing_call.hpp"

namespace troupe::command {

struct chaos_step {
  std::string line;                // a `troupe` command such as "kill cart-2"; empty to only wait
  std::vector<std::string> words;  // `line`, split by shell rules
  duration timeout = 1min;         // time limit for the command
  duration wait_after = 1s;        // pause after the command finishes
};

struct chaos_plan {
  std::vector<std::pair<std::string, std::string>> calls;  // (method, JSON parameters); never empty
  metadata_list metadata;                                  // sent with every call
  double per_second = 100;                                 // total call rate, 1 to 10,000
  std::vector<chaos_step> steps;                           // run in order; never empty
  std::vector<chaos_step> finally;                         // cleanup steps; run even if a step fails
  std::uint32_t max_errors = 0;                            // failed calls allowed in the whole run
  duration max_p99 = duration::max();                      // p99 call latency allowed in each step
};

/// Reads a plan and checks that each step is a valid `troupe` command line. Throws `command_error` with the
/// file, line and key if the plan is invalid.
chaos_plan read_chaos_plan(const std::string& path);

}  // namespace troupe::command
