// Generates random workloads that plain FIFO servers can complete well within their timeouts.
#pragma once

#include <cstdint>
#include <simulator/balance/scenario.hpp>
#include <string>

namespace troupe::simulator::test {

struct random_workload {
  /// The scenario to simulate. Results count only within its time window named "judged", which may be
  /// preceded by a period of overload.
  simulator::scenario scenario;
  std::string description;
};

/// Returns a random workload that a simple system can handle: with round-robin balancing over FIFO servers,
/// every call completes within 80% of its timeout.
random_workload make_random_workload(std::uint64_t seed);

}  // namespace troupe::simulator::test
