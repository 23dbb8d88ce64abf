// The state of a service that is shared between the event loop and the service's actors. It outlives the
// service's requests. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include <troupe/base/time.hpp>

#include "server/locked_service_time_estimator.hpp"

namespace troupe::server {

struct service_shared_state {
  /// `instances` is the number of actors that execute the service's requests. `is_shared` may be false if
  /// only one thread uses the object.
  explicit service_shared_state(std::uint32_t instances, bool is_shared = true)
      : estimator(instances, is_shared) {}

  locked_service_time_estimator estimator;  // Updated by the actors that run the service's handlers.
  /// The service counts as congested until this time. Written by any instance whose request queue is
  /// congested.
  std::atomic<time_point> congested_until{};
  /// True once the node is stopping. Requests whose handlers are cut short are then reported as `abandoned`
  /// (outcome unknown) rather than as crashes, so that callers can retry idempotent calls on another replica.
  std::atomic<bool> stopping{false};
  std::atomic<std::uint32_t> streams{0};  // The number of open streams.
};

}  // namespace troupe::server
