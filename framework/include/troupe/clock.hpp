// Clocks for services. Unlike those of std::chrono, they follow the virtual time of a simulation.
#pragma once

#include <troupe/base/time.hpp>

namespace troupe {

/// The monotonic clock, on the same axis as `context::deadline`. Thread-safe.
time_point steady_now();

/// The time since the Unix epoch. It may jump in either direction. Thread-safe.
duration wall_now();

}  // namespace troupe
