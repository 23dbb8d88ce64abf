// The plan of a load test, which is an open or a closed loop.
//
// In an open loop, each call has a scheduled start time that does not depend on earlier calls, and latency is
// measured from that time. In a closed loop, a call starts when an earlier one completes. A closed loop finds
// a service's maximum throughput, but it pauses while the service stalls and so under-reports latency (Gil
// Tene's "coordinated omission").
#pragma once

#include <cstdint>
#include <functional>
#include <limits>

#include <troupe/time.hpp>

namespace troupe::load {

inline constexpr auto unlimited = std::numeric_limits<std::uint64_t>::max();

/// Returns the time at which a call should start, relative to the start of the test. Invoked once per call,
/// in order from number 0, and once for the call that would follow the last. The times must not decrease.
using schedule = std::function<duration(std::uint64_t number)>;

struct plan {
  schedule scheduled_time;  // If unset, the test runs in a closed loop.
  /// The maximum number of concurrent calls. If a call's scheduled time arrives while this many are in
  /// flight, the call waits, and the wait counts toward its latency.
  std::uint64_t max_in_flight = 1;
  /// Calls scheduled during this initial period are sent but not measured.
  duration warm_up{0};
  /// The test ends after this many measured calls or this much time after the warm-up, whichever comes first.
  std::uint64_t max_calls = unlimited;
  duration max_duration = duration::max();
  /// Keeps 24 bytes per call, so that any time window can be summarized.
  bool keep_history = false;
};

inline schedule evenly_spaced(double per_second) {
  return
      [per_second](std::uint64_t number) { return from_seconds(static_cast<double>(number) / per_second); };
}

/// Returns the plan of an open loop that keeps its history, and runs until it is stopped.
inline plan steady_rate(double per_second) {
  return {.scheduled_time = evenly_spaced(per_second), .max_in_flight = unlimited, .keep_history = true};
}

}  // namespace troupe::load
