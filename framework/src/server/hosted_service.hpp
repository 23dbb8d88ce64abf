// The server's record of one service: what it is, whom it lets in, and where its actor is. On the event
// loop's thread only, but for the gauges.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <caf/actor.hpp>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/server/service_config.hpp>

#include "admission/service_admission.hpp"
#include "admission/stuck_detector.hpp"
#include "base/method_metrics.hpp"
#include "runtime/dedicated_thread.hpp"
#include "security/authorization/authorizer.hpp"
#include "server/caller_metrics.hpp"
#include "server/request_handler.hpp"
#include "server/service_shared_state.hpp"

namespace troupe::server {

struct service_spec {
  std::string name;
  std::uint64_t interface_id = 0;
  service_config how;
  request_handler_factory make;
  security::authorizer authorizer;  // lists the methods; requests for any other are rejected
};

/// One of the objects that execute its requests.
struct service_instance {
  std::unique_ptr<runtime::dedicated_thread> thread;  // placement::thread only
  caf::actor actor;                                   // null while it is down
  std::shared_ptr<runtime::run_queue> queue;          // of the actor's present life
  admission::lifecycle life;
  std::uint32_t in_flight = 0;  // requests that were given to it and are not back
  admission::stuck_detector progress;
  bool stuck = false;
};

struct hosted_service {
  explicit hosted_service(service_spec what);
  /// Who gets the next request: of those that live, the one with the fewest; a stuck one only as a last
  /// resort.
  service_instance& idlest();
  /// What its meter says, or has said within 20 us: its actor needs that lock, too. On the event loop's
  /// thread.
  const admission::service_time_estimator::reading& served(time_point now);

  service_spec spec;
  admission::service_admission core;
  service_shared_state gauges;

  std::vector<service_instance> instances;  // at least one
  std::uint32_t streams = 0;                // that its handlers write
  method_metrics totals;                    // by incoming_request::method_number
  server::askers askers;
  bool stuck = false;                       // all of its live instances are
  std::function<void(result<void>)> ready;  // until its first life has begun, or failed to

 private:
  admission::service_time_estimator::reading served_;
  std::optional<time_point> looked_;
};

using service_table = std::map<std::string, std::unique_ptr<hosted_service>, std::less<>>;

/// Null where it is not hosted here.
hosted_service* find_service(const service_table& in, std::string_view name);

/// What the outside sees of it.
struct service_report {
  std::string name;
  std::uint64_t interface_id = 0;
  placement runs_on = placement::pool;
  std::uint32_t in_flight = 0;
  std::uint32_t overdue = 0;  // beside these: executed beyond their deadline
  std::uint32_t streams = 0;  // the same: answered by a stream, which has not ended
  std::uint32_t limit = 0;
  std::uint32_t queued = 0;  // in flight, but not started
  bool congested = false;
  admission::admission_counters counted;
  std::uint32_t restarts = 0;
  duration queue_delay{0};
  duration service_time{0};
  std::vector<method_totals> methods;  // by incoming_request::method_number; 0: those that it does not have
  std::vector<caller_metrics> askers;
};
service_report report_of(const hosted_service& service, time_point now);

}  // namespace troupe::server
