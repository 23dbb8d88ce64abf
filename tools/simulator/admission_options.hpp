// Reads the admission options of simulated replicas. They have the same names as in `troupe::service_config`.
#pragma once

#include <troupe/admission/options.hpp>

#include "scenario_reader.hpp"

namespace troupe::simulator {

inline void read_admission(section& table, admission::options& options) {
  table.count("max_in_flight", options.max_in_flight, 1, 1'000'000);
  table.count("max_queue_size", options.max_queue_size, 0, 1'000'000);
  table.time("max_queue_delay", options.max_queue_delay);
  table.flag("deadline_check", options.deadline_check);
  table.flag("priority_shedding", options.priority_shedding);
  table.flag("fair_queuing", options.fair_queuing);
}

}  // namespace troupe::simulator
