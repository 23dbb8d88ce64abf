// Random workloads that plain FIFO servers complete with time to spare.
#pragma once

#include <cstdint>
#include <simulator/balance/scenario.hpp>
#include <string>

namespace troupe::simulator::test {

struct random_workload {
  /// Its window "judged" holds the workload. An overload may come before that window.
  simulator::scenario scenario;
  std::string description;
};

/// FIFO servers behind round robin answer every call of the result within four fifths of its timeout.
random_workload make_random_workload(std::uint64_t seed);

}  // namespace troupe::simulator::test
