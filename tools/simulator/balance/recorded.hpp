// Recorded calls as a scenario, and which of the built-in policies serves them best.
//
// Each request arrives when it did, at a router for its caller, with its method, key and work. A replica is
// as fast as it was beside the others on the same methods, and takes its requests in turn.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "comparison.hpp"

namespace troupe::simulator {

struct recorded_traffic {
  std::string service;
  std::string policy;                      // that its interface declares; empty: none
  std::uint32_t one_in = 1;                // of so many calls one is here
  std::vector<std::uint32_t> workers;      // of each replica, at least 1
  std::vector<recorded_request> requests;  // in the order of their arrival
  duration deadline = 1s;
};

/// At `pace` times the rate that there was; a sample is drawn together so that it has the rate of the whole.
/// Errors: invalid_argument for fewer than 100 requests or 2 replicas, for more than 24 h, and for virtual
/// actors.
result<scenario> scenario_of(recorded_traffic recorded, double pace);

/// As policies: "troupe:round_robin".
std::vector<std::string> built_in_policies();

/// The best first: by errors, in whole tenths of a percent, then by p99.
void rank(cell_result& all);
/// A row for each, and what to do. REQUIRES: `rank`.
std::string advice(const cell_result& ranked, const std::string& declared_policy);

}  // namespace troupe::simulator
