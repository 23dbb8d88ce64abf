// Supervises the services of a node: starts their actors, monitors them, and restarts those that crash.
//
// A crashed instance restarts after a backoff (admission/service_lifecycle.hpp). While all instances of a
// service are down, its requests are rejected unexecuted. A service whose first construction fails is removed
// instead of restarted. Used only on the event loop.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <caf/fwd.hpp>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "admission/injected_fault.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "server/hosted_service.hpp"

namespace troupe::server {

class supervisor {
 public:
  /// `owner` is the actor that monitors the services' actors. It must outlive this object.
  supervisor(runtime::pinned_actor& owner, const runtime::node_context& shared);

  const service_table& services() const { return services_; }

  /// Starts a service, and calls `on_ready` once its first instance has been constructed. Fails if a service
  /// with this name is already hosted, if its constructor throws, or if the node is stopping.
  void host(service_spec spec, std::function<void(result<void>)> on_ready);
  /// Sets the injected fault of `service`. Fails with `NOT_FOUND` if the service is not hosted.
  result<void> set_fault(std::string_view service, const admission::injected_fault& fault);

  /// Handles the termination of an actor that `owner` monitors.
  void on_actor_exit(const caf::actor_addr& address, const caf::error& reason);
  /// Restarts the instances whose backoff has elapsed.
  void restart_due(time_point now);
  time_point next_restart() const;

  using stuck_listener = std::function<void(const std::string& service, bool stuck)>;
  /// Samples the progress of every instance; call it every `stuck_detector::interval`. An instance is stuck
  /// if it has work but has made no progress for `threshold`. Calls `on_change` for each service that has
  /// become stuck or has recovered.
  void detect_stuck_services(time_point now, duration threshold, const stuck_listener& on_change);

  /// Asks the actors of all services to exit. `on_actor_exit` is called later for each of them.
  void stop();
  bool have_all_exited() const;
  /// Destroys all services. REQUIRES: all their actors have exited, and have handed their requests back to
  /// the server actor.
  void remove_all() { services_.clear(); }

  void collect_stats(std::vector<service_report>& services, time_point now) const;

 private:
  void launch(hosted_service& service, service_instance& instance);
  /// Handles an instance that crashed or could not start. If the service has run before, schedules a restart.
  /// Otherwise fails the pending `host` call and destroys `service`.
  void handle_failure(hosted_service& service, service_instance& instance, const std::string& reason);
  void on_instance_started(const std::string& name, service_instance& instance);
  void schedule_restart(hosted_service& service, service_instance& instance, const std::string& reason);
  /// Returns the instance whose actor has this address, and sets `parent` to its service. Returns null if
  /// there is no such instance.
  service_instance* find_instance(const caf::actor_addr& address, hosted_service*& parent);

  runtime::pinned_actor& owner_;
  const runtime::node_context& shared_;
  service_table services_;
  bool stopping_ = false;
};

}  // namespace troupe::server
