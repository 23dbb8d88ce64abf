// What happens to members, as a node's log tells it.
#pragma once

#include <troupe/detail/runtime/logger.hpp>

#include "membership/swim/swim.hpp"

namespace troupe::membership {

void log_event(spdlog::logger& log, const membership::event& what);

}  // namespace troupe::membership
