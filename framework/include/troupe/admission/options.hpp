// The limits and switches of one service's admission pipeline. `troupe::service_config` documents each of
// them.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::admission {

struct options {
  std::uint32_t max_in_flight = 20'000;
  std::uint32_t max_queue_size = 10'000;
  duration max_queue_delay{0};  // 0: no limit
  bool deadline_check = true;
  bool priority_shedding = true;
  bool fair_queuing = true;
  /// How many requests execute in parallel. At least 1.
  std::uint32_t workers = 1;
};

}  // namespace troupe::admission
