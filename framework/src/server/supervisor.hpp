// The services of a node: starts their actors, watches them, and starts those that have died again.
//
// A service that dies is down for a while (admission/restart_policy.hpp); meanwhile its requests are refused
// unexecuted. One that cannot even be constructed is forgotten. On the event loop's thread.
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
  /// `by` monitors the services' actors, and must outlive this.
  supervisor(runtime::pinned_actor& by, const runtime::node_context& shared);

  const service_table& services() const { return services_; }

  /// Starts the service. `ready` is told, once its first life has begun: an error names a service that is
  /// hosted already, or that threw while it was constructed.
  void host(service_spec what, std::function<void(result<void>)> ready);
  /// Errors: not_found.
  result<void> set_fault(std::string_view service, const admission::injected_fault& fault);

  /// An actor that `by` monitors has ended.
  void ended(const caf::actor_addr& which, const caf::error& reason);
  /// Starts what has been down for long enough.
  void restart_due(time_point now);
  time_point next_restart() const;

  /// Samples the progress of every instance; call it every `stuck_detector::interval`. An instance is stuck
  /// after `threshold` without progress. `on_change` is called for each service that became stuck or
  /// recovered.
  using stuck_listener = std::function<void(const std::string& service, bool stuck)>;
  void detect_stuck_services(time_point now, duration threshold, const stuck_listener& on_change);

  /// Ends all of them: `ended` comes for each.
  void stop();
  bool all_ended() const;
  /// REQUIRES: all have ended, and their requests have come back.
  void forget_all() { services_.clear(); }

  void collect_stats(std::vector<service_report>& services, time_point now) const;

 private:
  void launch(hosted_service& service, service_instance& one);
  /// Fails `host` if the service has never run; otherwise schedules a restart. May remove `service`.
  void handle_failure(hosted_service& service, service_instance& instance, const std::string& reason);
  void note_begun(const std::string& name, service_instance& one);
  void note_death(hosted_service& service, service_instance& one, const std::string& why);
  /// Null where it is none of theirs.
  service_instance* find(const caf::actor_addr& which, hosted_service*& of);

  runtime::pinned_actor& by_;
  const runtime::node_context& shared_;
  service_table services_;
  bool stopping_ = false;
};

}  // namespace troupe::server
