// The shedding priority, which decides which requests of the same criticality are shed first under overload.
//
// The priority is normally derived from the trace id, so all calls that serve one user request share it. An
// external caller chooses its own trace id and could pick one with a high priority. The first node that such
// a request reaches therefore assigns a random priority, which all downstream calls inherit.
#pragma once

#include <cstdint>

#include <troupe/trace_context.hpp>

namespace troupe::rpc {

struct assigned_priority {
  std::uint8_t value = 0;  // 1 to 255, or 0 if no priority is assigned

  /// Picks a random priority. `random` must be uniformly distributed and outside the external caller's
  /// control.
  static assigned_priority draw(std::uint64_t random) {
    return {static_cast<std::uint8_t>(1 + random % 255)};
  }
};

/// Returns a request's load-shedding priority, in [0, 1]; lower priorities are shed first. The priority comes
/// from `assigned` if that is set, and is otherwise derived from the trace id.
inline double effective_shedding_priority(assigned_priority assigned, const trace_context& trace,
                                          std::uint64_t wall_seconds) {
  return assigned.value != 0 ? (assigned.value - 0.5) / 255 : trace.shedding_priority(wall_seconds);
}

}  // namespace troupe::rpc
