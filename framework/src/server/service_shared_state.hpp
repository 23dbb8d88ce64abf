// The state of a service that the event loop's thread and the service's actors share. It outlives the
// service's requests.
#pragma once

#include <atomic>
#include <cstdint>

#include <troupe/base/time.hpp>

#include "server/locked_service_time_estimator.hpp"

namespace troupe::server {

struct service_shared_state {
  /// `instances`: how many actors execute its requests.
  explicit service_shared_state(std::uint32_t instances, placement runs_on = placement::pool)
      : times(instances, runs_on) {}

  locked_service_time_estimator times;  // fed by the actors
  /// As admission::request_queue::congested_until, of the instance that was congested last.
  std::atomic<time_point> congested_until{};
  /// The node stops: what its services have not answered by then is not over, but may go on elsewhere.
  std::atomic<bool> stopping{false};
};

}  // namespace troupe::server
