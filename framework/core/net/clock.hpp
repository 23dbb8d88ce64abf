// The monotonic clock. In a simulation, it returns simulated time.
#pragma once

#include <troupe/time.hpp>

#include "net/os_interface.hpp"

namespace troupe::net {

inline time_point now() { return os_interface::current().now(); }

}  // namespace troupe::net
