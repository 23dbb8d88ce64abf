// The interface through which a `service_actor` runs a service's handlers. The actor only decides what runs
// when; the code in core/api implements this interface with coroutines. The actor calls all of these
// functions while it is running.
#pragma once

#include <functional>
#include <memory>

#include <troupe/time.hpp>

#include "server/incoming_request.hpp"
#include "server/load_metric_table.hpp"
#include "server/service_health.hpp"

namespace troupe::server {

class request_handler {
 public:
  virtual ~request_handler() = default;

  struct start_options {
    /// If true, the instance is `starting` until it reports otherwise. If false, it is `ready`.
    bool has_start_hook = false;
    duration timeout{0};
    /// Receives each change of the instance's readiness.
    std::function<void(readiness_status)> on_readiness;
    load_metric_table* load_metrics = nullptr;  // those of the service, which outlive the handler
  };
  // NOLINTBEGIN(performance-unnecessary-value-param): the overrides keep these arguments
  /// Starts the service's start hook. Called once, directly after construction.
  virtual void begin(start_options) {}
  /// Ends the service's background work and runs its stop hook, by `deadline`. Then releases `pending`.
  virtual void wind_down(time_point /*deadline*/, std::shared_ptr<void> /*pending*/) {}
  // NOLINTEND(performance-unnecessary-value-param)

  /// Runs the handler of `request` until it first suspends or finishes. Returns the time at which it did,
  /// which saves the actor a clock read (about as costly as a small allocation).
  virtual time_point start(request_ptr request) = 0;

  /// Completes the requests whose handlers have finished, and frees those handlers. Called each time a
  /// suspended handler has been resumed; `run_start` and `now` are when that handler resumed and stopped
  /// running.
  virtual void reap(time_point run_start, time_point now) = 0;

  /// Called from the `catch` block when a continuation or other posted work throws. If this function returns,
  /// the actor and its requests continue. If it throws, the actor terminates and is restarted.
  virtual void caught() = 0;
};

/// Creates the handler of the instance with this index. The factory runs inside the service's actor, on its
/// first start and on every restart.
using request_handler_factory = std::function<std::unique_ptr<request_handler>(std::size_t instance)>;

}  // namespace troupe::server
