// Supervises the services of a node: starts their actors, monitors them, and restarts those that crash.
//
// A crashed instance restarts after a backoff (admission/restart_backoff.hpp). While all instances of a
// service are down, its requests are rejected unexecuted. A service whose first construction fails is removed
// instead of restarted.
//
// Each event loop has its own supervisor, whose behavior is part of that loop's server actor. They share a
// mailbox so that a change to a service cannot be overtaken by a later message to the server. The first one
// supervises all services, except for the instances that `placement::per_loop` puts on the other loops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "admission/service_admission.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "server/hosted_service.hpp"
#include "server/service_actor.hpp"

namespace troupe::server {

error duplicate_service_error(const std::string& name);

class supervisor {
 public:
  /// Receives each change of a service's health. A service is healthy until the first call.
  using health_listener = std::function<void(const std::string& service, const service_health& health)>;

  struct collaborators {
    health_listener on_health_changed;
    /// Called after an instance has exited, which may change `next_restart` and `have_all_exited`.
    std::function<void()> on_instance_exited;
  };

  supervisor(const runtime::node_context& shared, net::event_loop& loop, collaborators callbacks);

  /// Returns the handlers of the supervisor's messages. `self` owns this object, and monitors the services.
  caf::behavior make_behavior(caf::event_based_actor& self);

  /// The services to which this loop delivers requests.
  const service_table& services() const { return reachable_; }

  /// Starts a service, and calls `on_ready` once its first instance has been constructed. Fails if a service
  /// with this name is already hosted, if its constructor throws, or if the node is stopping. On any loop but
  /// the first, the service is already running elsewhere, so an instance whose constructor throws is
  /// restarted instead.
  void host(const std::shared_ptr<hosted_service>& service, std::function<void(result<void>)> on_ready);
  /// Sets the injected fault of `service`. Fails with `NOT_FOUND` if the service is not hosted.
  result<void> set_fault(std::string_view service, const admission::injected_fault& fault);

  /// Restarts the instances whose backoff has elapsed.
  void restart_due(time_point now);
  time_point next_restart() const;

  /// Samples the progress of every instance; call it every `stuck_detector::interval`. An instance is stuck
  /// if it has work but has made no progress for `threshold`. Also reports the changes of readiness that
  /// the rate limit has delayed.
  void check_health(time_point now, duration threshold);

  /// Asks the actors of all services to exit. `on_instance_exited` is called later for each of them.
  void stop();
  bool have_all_exited() const;
  /// Destroys all services. REQUIRES: all their actors have exited, and have handed their requests back to
  /// the server actor.
  void remove_all() {
    reachable_.clear();
    services_.clear();
  }

  void collect_stats(std::vector<service_report>& services, time_point now) const;

 private:
  /// Calls `change` with the locked record of `service`. Returns false if the service is not hosted.
  bool update(std::string_view service, const std::function<void(hosted_service&)>& change);
  /// Ends all restarts, and calls `request_handler::wind_down` for each running instance.
  void wind_down(time_point deadline, const std::shared_ptr<void>& pending);
  service_actor::handler_factory make_factory(hosted_service& service, service_instance& instance);
  /// Returns the service's name for the log, with the loop's index if each loop has its own instance.
  std::string log_name(const hosted_service& service) const;
  void launch(hosted_service& service, service_instance& instance);
  /// Handles an instance that crashed or could not start. If the service has run before, schedules a restart.
  /// Otherwise fails the pending `host` call and destroys `service`.
  void handle_failure(hosted_service& service, service_instance& instance, const std::string& reason);
  void on_instance_started(hosted_service& service, service_instance& instance, request_handler* handler);
  /// A query for a service that is waiting for its restart stays unanswered until then.
  void answer_instance_queries();
  /// Launches all instances but the first, and completes the pending `host` call.
  void finish_hosting(hosted_service& service);
  void on_readiness_changed(hosted_service& service, service_instance& instance, readiness_status status);
  /// Applies the readiness of the service's instances to admission control, and reports the service's health
  /// if it has changed.
  void update_health(hosted_service& service, time_point now);
  void schedule_restart(hosted_service& service, service_instance& instance, const std::string& reason);
  void on_instance_exited(hosted_service& service, service_instance& instance, const std::string& failure);

  const runtime::node_context& shared_;
  net::event_loop& loop_;
  caf::event_based_actor* self_ = nullptr;
  collaborators callbacks_;
  service_table services_;  // Those of `reachable_` that this object supervises.
  service_table reachable_;
  std::multimap<std::string, std::function<void(std::vector<runtime::actor_address>)>> instance_queries_;
  bool stopping_ = false;
};

}  // namespace troupe::server
