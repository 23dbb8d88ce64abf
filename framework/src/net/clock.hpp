// The monotonic clock, as this machine tells it.
#pragma once

#include <troupe/base/time.hpp>

#include "net/os_interface.hpp"

namespace troupe::net {

inline time_point now() { return os_interface::here().now(); }

}  // namespace troupe::net
