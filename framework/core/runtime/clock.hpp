// Access to the monotonic clock and the wall clock. Other code reads the wall clock only through these
// functions.
#pragma once

#include <algorithm>
#include <cstdint>

#include <troupe/time.hpp>

#include "net/clock.hpp"

namespace troupe::runtime {

using net::now;

/// Returns the time since the Unix epoch.
inline duration wall_time(
    net::os_interface::clock_precision precision = net::os_interface::clock_precision::exact) {
  return net::os_interface::current().wall_time(precision);
}

/// Returns the time of the wall clock minus that of the monotonic clock.
inline duration wall_clock_offset() { return wall_time() - now().time_since_epoch(); }

/// Returns whole seconds since the Unix epoch. Use the wall clock only for values that outlive the process or
/// are shared between processes.
inline std::uint64_t wall_seconds() {
  /// Use the coarse clock, which is cheaper, because every RPC calls this function.
  return static_cast<std::uint64_t>(wall_time(net::os_interface::clock_precision::coarse) / 1s);
}

/// Returns microseconds since the Unix epoch. Used to distinguish successive process instances of a node.
inline std::uint64_t wall_micros() { return to_micros(wall_time()); }

/// Returns the time elapsed since `timestamp`, which is relative to the Unix epoch. Returns 0 if `timestamp`
/// is 0 or lies in the future, which can happen if the clock was adjusted.
inline duration wall_age(duration timestamp) {
  if (timestamp == duration{0}) return timestamp;
  return std::max(duration{0}, wall_time() - timestamp);
}

}  // namespace troupe::runtime
