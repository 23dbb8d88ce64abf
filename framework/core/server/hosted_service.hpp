// The server actor's record of one hosted service: its specification, admission state, instances and metrics.
//
// A service with `placement::per_loop` has a separate record on each event loop. Any other service has one
// record that all loops share, so that a single connection can use the service's whole capacity.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/options/service_config.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "admission/restart_backoff.hpp"
#include "admission/service_admission.hpp"
#include "admission/stuck_detector.hpp"
#include "base/method_metrics.hpp"
#include "runtime/dedicated_thread.hpp"
#include "runtime/pinned_actor.hpp"
#include "runtime/run_queue.hpp"
#include "server/authorization/authorizer.hpp"
#include "server/caller_metrics.hpp"
#include "server/hosted_method.hpp"
#include "server/options.hpp"
#include "server/request_handler.hpp"
#include "server/service_queue.hpp"
#include "server/service_shared_state.hpp"

namespace troupe::server {

constexpr bool is_event_loop(placement runs_on) {
  return runs_on == placement::event_loop || runs_on == placement::per_loop;
}

/// Returns a number for an authorized request. The request goes to the instance whose index is that number
/// modulo the number of instances. Must be thread-safe and must not throw.
using instance_chooser = std::function<std::size_t(const incoming_request&)>;

/// The description from which the server starts a service.
struct service_spec {
  std::string name;
  std::uint64_t interface_id = 0;
  service_config config;
  request_handler_factory make_handler;
  security::authorizer authorizer;  // Knows the service's methods; requests for others are rejected.
  bool has_start_hook = false;
  instance_chooser choose_instance;  // If null, the instances share one queue.
  service_tuning tuning{};
  std::vector<request_format> formats{};  // In the order of the authorizer's methods. May be empty.
  std::uint64_t methods_version = 0;      // Equal for equal values of `authorizer` and `formats`.
  bool is_withheld = false;               // If true, requests are rejected, as if the service were not ready.
};

/// The warning that the log and the dashboard show if a service's handlers keep timing out, and overload
/// control cannot stop that. Not thread-safe.
class timeout_warning {
 public:
  /// Records another timeout of such a method. Returns true if the warning is new, and should be logged.
  bool record(const std::string& method, time_point now) {
    return now >= std::exchange(ends_[method], now + std::chrono::minutes(1));
  }

  /// Returns the methods and the remedy, or an empty string if the timeouts ended over a minute ago.
  std::string text_at(time_point now, bool has_actors) const {
    std::string methods;
    for (const auto& [method, end] : ends_)
      if (now < end) methods += (methods.empty() ? "" : ", ") + method;
    if (methods.empty()) return {};
    if (has_actors)
      return "over 10% of the calls to " + methods +
             " keep timing out. Run `troupe actor stats` to see whether the store is slow or an actor is "
             "busy";
    return "over 10% of the handlers of " + methods +
           " keep timing out. If they wait for an overloaded dependency, call it through a "
           "troupe::connection_pool, or set hosting.max_concurrency. If they wait for events, declare "
           "$Troupe.longPoll. Otherwise, check their dependencies or raise "
           "the timeout";
  }

 private:
  std::map<std::string, time_point> ends_;
};

/// One instance of a service: an actor that runs the service's handlers, never more than one at a time.
struct service_instance {
  std::unique_ptr<runtime::dedicated_thread> thread;  // Set only for `placement::thread`.
  std::shared_ptr<runtime::pinned_actor> actor;       // Null while the instance is down.
  std::shared_ptr<runtime::run_queue> queue;          // The actor's pending work. Replaced on every restart.
  queue_consumer requests;  // The instance's place in one of `hosted_service::queues`.
  admission::restart_backoff backoff;
  admission::stuck_detector progress;
  bool stuck = false;
  readiness_status status;
  /// Null until it is constructed. Only work posted to `queue` may use it.
  request_handler* handler = nullptr;
};

/// Hold `lock()` to use the members, except `spec`, `shared_state` and `queues`. The supervisor may also read
/// without it those members that only the supervisor writes.
struct hosted_service {
  /// `loop_count` is the number of event loops that deliver requests to this record.
  explicit hosted_service(service_spec specification, std::size_t loop_count = 1);

  /// Locks nothing if only one loop uses the record. While holding the lock, do not drop a request or write
  /// to a connection, because either may need the lock again.
  [[nodiscard]] std::unique_lock<runtime::adaptive_mutex> lock() const {
    return mutex_ ? std::unique_lock(*mutex_) : std::unique_lock<runtime::adaptive_mutex>();
  }
  /// Returns false while the service is starting, restarting or stopping. Takes the lock itself.
  bool is_serving() const;
  /// Returns the readiness of the service as a whole, which is ready if at least one running instance is.
  readiness_status combined_status() const;

  /// Returns null if the service has no such method. Needs no lock.
  const hosted_method* find_method(method_id id) const;
  /// Returns the method with this `wire::signature_of`, or null.
  const hosted_method* find_imported_method(std::string_view signature) const;
  /// Replaces the methods and `is_withheld` of `spec`. Requests that have arrived keep their `hosted_method`.
  void set_methods(const service_spec& source);

  const service_spec spec;
  admission::service_admission admission;
  /// Guards the rate limiter if the records of several loops share it, and is null otherwise. Take it after
  /// `lock()`.
  std::shared_ptr<runtime::adaptive_mutex> rate_limiter_mutex;
  service_shared_state shared_state;

  std::deque<service_queue>
      queues;  // One for all instances, or one for each if `spec.choose_instance` is set.
  std::vector<service_instance> instances;  // Never empty.
  method_metrics method_stats;              // Keyed by `hosted_method::number`.
  server::caller_metrics_table callers;
  server::timeout_warning timeout_warning;
  bool stuck = false;           // True if some requests have no instance that is making progress.
  service_health reported;      // The health that was last reported to the node.
  time_point next_report_at{};  // The earliest time at which the reported readiness may change again.
  std::function<void(result<void>)> on_ready;  // Set until the first instance has started or failed to start.

 private:
  std::map<std::uint64_t, std::vector<hosted_method>> method_versions_;
  std::atomic<const std::vector<hosted_method>*> methods_{nullptr};  // one of those
  std::unique_ptr<runtime::adaptive_mutex> mutex_;
};

/// Keyed by `wire::service_key_of`.
using service_table = std::map<std::uint64_t, std::shared_ptr<hosted_service>>;

/// These return null if no such service is hosted.
hosted_service* find_service(const service_table& services, std::uint64_t key);
hosted_service* find_service(const service_table& services, std::string_view name);

/// A snapshot of a service's state, for the admin service and the metrics exporter.
struct service_report {
  std::string name;
  std::uint64_t interface_id = 0;
  placement runs_on = placement::pool;
  std::uint32_t in_flight = 0;
  std::uint32_t overdue = 0;  // Requests still running after their deadline. Not in `in_flight`.
  std::uint32_t streams = 0;  // Open streams. Not included in `in_flight`.
  std::uint32_t limit = 0;
  std::uint32_t queued = 0;  // Waiting to start, or for a semaphore or a thread pool.
  bool congested = false;
  std::string timeout_warning;  // Empty unless some handlers keep timing out.
  admission::admission_counters counters;
  std::uint32_t restarts = 0;
  duration queue_delay{0};
  duration service_time{0};
  /// Totals per method, identified by method number. Calls of unimplemented methods count under number 0.
  std::vector<method_totals> methods;
  std::vector<caller_metrics> callers;
};
/// Takes the service's lock.
service_report make_report(const hosted_service& service, time_point now);

}  // namespace troupe::server
