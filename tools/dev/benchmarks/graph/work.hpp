// Simulated work for the benchmarks. It blocks a thread for a precise time while using almost no CPU.
#pragma once

#include <chrono>
#include <thread>

#include "runtime/clock.hpp"

namespace bench {

inline void simulate_work(troupe::duration service_time) {
  // Sleeps overshoot slightly, so spin for the last part of the time.
  constexpr troupe::duration spin_time = std::chrono::microseconds(50);
  const auto end = troupe::runtime::now() + service_time;
  if (service_time > spin_time) std::this_thread::sleep_for(service_time - spin_time);
  while (troupe::runtime::now() < end) continue;
}

}  // namespace bench
