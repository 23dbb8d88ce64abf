// The state of a service that is shared between the event loop and the service's actors. It outlives the
// service's requests. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include <troupe/time.hpp>

#include "server/load_metric_table.hpp"

namespace troupe::server {

struct service_shared_state {
  /// The number of requests whose handlers have started, have neither finished nor opened a stream, and are
  /// not waiting for a semaphore or a thread pool.
  std::atomic<std::int32_t> running{0};
  /// The service counts as congested until this time. Written by any instance whose request queue is
  /// congested.
  std::atomic<time_point> congested_until{};
  /// True once the node is stopping. Requests whose handlers are cut short are then reported as `abandoned`
  /// (outcome unknown) rather than as crashes, so that callers can retry idempotent calls on another replica.
  std::atomic<bool> stopping{false};
  std::atomic<std::uint32_t> streams{0};  // The number of open streams.
  /// The number of waits of open streams for a semaphore or a thread pool. Unlike idle streams, they are
  /// load.
  std::atomic<std::uint32_t> stream_waits{0};
  std::atomic<duration> last_stream_wait{};  // the length of the latest such wait that has ended
  load_metric_table load_metrics;
};

}  // namespace troupe::server
