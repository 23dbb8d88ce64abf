// The limits of admission control for one service. `troupe::service_config` sets most of them. See
// framework/docs/concepts/overload-control.md.
#pragma once

#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::admission {

struct options {
  /// The limit on admitted requests that have not finished, including those that are queued or awaiting
  /// something.
  std::uint32_t max_in_flight = 20'000;
  /// The limit on handlers that have started and not finished. Further requests wait. 0 means no limit.
  std::uint32_t max_concurrency = 0;
  /// The limit on requests that are waiting to start.
  std::uint32_t max_queue_size = 10'000;
  /// Requests are rejected instead of being queued for longer than this. 0 means no limit.
  duration max_queue_delay{0};
  /// Whether each method has an `adaptive_limit`. If `max_concurrency` is set, that only watches for
  /// timeouts.
  bool has_adaptive_limit = true;
  /// The number of requests that can execute in parallel. Must be at least 1.
  std::uint32_t workers = 1;
};

}  // namespace troupe::admission
