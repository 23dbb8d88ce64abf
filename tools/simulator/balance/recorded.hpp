// Trace-driven simulation. Converts recorded calls into a scenario and recommends the built-in policy that
// serves them best.
//
// Each request is replayed at its recorded time, with its method, key and amount of work, through one router
// per caller. Each replica is a FIFO server whose speed is estimated by comparing its service times with
// those of all replicas on the same methods.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "comparison.hpp"

namespace troupe::simulator {

struct recorded_traffic {
  std::string service;
  std::string policy;                      // the service's declared load-balancing policy, if any
  std::uint32_t sample_interval = 1;       // the recording contains one call in this many
  std::vector<std::uint32_t> workers;      // worker count of each replica; at least 1
  std::vector<recorded_request> requests;  // in arrival order
  duration deadline = 1s;
};

/// Builds a scenario that replays the recording at `speed` times the original rate. If only one call in N was
/// recorded, the replay runs another N times faster to restore the full rate. Returns `invalid_argument` if
/// the recording has fewer than 100 requests or 2 replicas, if the replay would exceed 24 h, or if the
/// service hosts virtual actors.
result<scenario> make_replay_scenario(recorded_traffic recorded, double speed);

/// Returns the simulator's names for Troupe's built-in policies, such as "troupe:round_robin".
std::vector<std::string> built_in_policies();

/// Sorts the policies from best to worst by error rate, rounded to 0.1%, and then by p99 latency.
void rank_policies(cell_result& cell);
/// Formats a table with one row per policy, followed by a recommendation. REQUIRES: `ranked` was sorted by
/// `rank_policies`.
std::string format_recommendation(const cell_result& ranked, const std::string& declared_policy);

}  // namespace troupe::simulator
