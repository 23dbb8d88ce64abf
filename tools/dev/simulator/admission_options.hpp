// Reads the admission options of simulated replicas. They have the same names as in `troupe::service_config`.
#pragma once

#include "admission/options.hpp"
#include "load/scenario_reader.hpp"

namespace troupe::simulator {

inline void read_admission(section& table, admission::options& options) {
  table.read_count("max_in_flight", options.max_in_flight, 1, 1'000'000);
  table.read_count("max_queue_size", options.max_queue_size, 0, 1'000'000);
  table.read_duration("max_queue_delay", options.max_queue_delay);
}

}  // namespace troupe::simulator
