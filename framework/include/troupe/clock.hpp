// Clocks for use in services. Unlike the `std::chrono` clocks, they follow virtual time in a simulation.
#pragma once

#include <troupe/time.hpp>

namespace troupe {

/// Returns the current monotonic time, which is comparable with `context::deadline`. Thread-safe.
time_point steady_now();

/// Returns the wall-clock time. It may jump in either direction. Thread-safe.
std::chrono::sys_time<duration> wall_now();

}  // namespace troupe
