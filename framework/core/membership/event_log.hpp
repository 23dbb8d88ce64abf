// Logs membership events, such as a member joining, being suspected or leaving.
#pragma once

#include <troupe/detail/logger.hpp>

#include "membership/swim/swim.hpp"

namespace troupe::membership {

void log_event(spdlog::logger& log, const membership::event& change);

}  // namespace troupe::membership
