// The monotonic clock, as this machine tells it.
#pragma once

#include <troupe/base/time.hpp>
#include <troupe/transport/kernel.hpp>

namespace troupe::transport {

inline time_point now() { return kernel::here().now(); }

}  // namespace troupe::transport
