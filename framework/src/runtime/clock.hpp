// What time it is: the monotonic clock, and the wall clock, which is read here alone.
#pragma once

#include <algorithm>
#include <cstdint>

#include <troupe/base/time.hpp>

#include "net/clock.hpp"

namespace troupe::runtime {

using net::now;

/// Since 1970.
inline duration wall(net::os_interface::reading how = net::os_interface::reading::exact) {
  return net::os_interface::here().wall(how);
}

/// The wall clock in whole seconds since 1970: only for what outlives the process, or several have in common.
inline std::uint64_t wall_seconds() {
  return static_cast<std::uint64_t>(wall(net::os_interface::reading::coarse) / 1s);  // every call asks
}

/// The same in microseconds: what tells one life of a node from the next.
inline std::uint64_t wall_micros() { return to_micros(wall()); }

/// How long ago it was `at`, a time since 1970. 0 where that is 0, or still to come: that clock may be set.
inline duration wall_age(duration at) {
  if (at == duration{0}) return at;
  return std::max(duration{0}, wall() - at);
}

}  // namespace troupe::runtime
