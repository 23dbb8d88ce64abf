// The level that decides which requests of one criticality are shed first under overload.
//
// The level normally follows from the trace id, so all calls that serve one user request share it. An
// external caller chooses its own trace id, and could choose one with a high level. The first node that it
// reaches therefore assigns a random level, and the calls that follow inherit it.
#pragma once

#include <cstdint>

#include <troupe/rpc/trace_context.hpp>

namespace troupe::rpc {

struct assigned_level {
  std::uint8_t value = 0;  // 1 to 255; 0 if no level is assigned

  /// `random` is uniformly distributed, and the external caller cannot choose it.
  static assigned_level draw(std::uint64_t random) { return {static_cast<std::uint8_t>(1 + random % 255)}; }
};

/// In [0, 1]. Requests with a lower level are shed first.
inline double shedding_level(assigned_level assigned, const trace_context& trace,
                             std::uint64_t wall_seconds) {
  return assigned.value != 0 ? (assigned.value - 0.5) / 255 : trace.shedding_priority(wall_seconds);
}

}  // namespace troupe::rpc
