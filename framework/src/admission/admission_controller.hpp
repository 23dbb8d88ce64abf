// The admission controller of a node. It decides on arrival whether a request is admitted, using only the
// service's state and the configured limits. An admitted request then waits in a request_queue.
//
//   const auto decision = controller.admit(service, request, [&] { return meter.under_way(); });
//   ...
//   controller.release(service, request.bytes, request_outcome::succeeded);  // if it was admitted
//
// Sans-IO and not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>

#include "admission/admission_decision.hpp"
#include "admission/service_admission.hpp"

namespace troupe::admission {

struct arriving_request {
  rpc::criticality criticality = rpc::criticality::normal;
  /// A request that this service has already admitted is waiting for this one.
  bool is_reentrant = false;
  /// See service_admission::should_bounce. 0: never.
  std::uint32_t bounce_at = 0;
  std::size_t bytes = 0;
};

class admission_controller {
 public:
  /// `max_request_bytes` limits the total size of the requests in flight. `seed` is for injected faults.
  admission_controller(std::size_t max_request_bytes, std::uint64_t seed)
      : request_bytes_max_(max_request_bytes), random_(seed) {}

  /// `started()` returns a service_time_estimator::begun. It is called only if needed, because it may take a
  /// lock.
  template <class Started>
  admission_decision admit(service_admission& service, const arriving_request& request, Started&& started) {
    if (const auto reason = unavailable_reason(service)) return reject({.reason = *reason});
    if (request.bounce_at > 0 && service.in_flight() >= request.bounce_at &&
        service.should_bounce(request.bounce_at, std::forward<Started>(started)())) {
      ++service.counters_.redirected;
      return {.action = admission_decision::kind::bounce};
    }
    return admit_within_limits(service, request);
  }
  /// Call exactly once for each admitted request. `was_overdue`: see service_admission::mark_overdue.
  void release(service_admission& service, std::size_t bytes, request_outcome outcome,
               bool was_overdue = false);

  /// The service's load report, with the node's flags.
  rpc::load_report report(const service_admission& service, const service_time_estimator::reading& times,
                          std::uint32_t from_caller) const;
  /// The load report for a service that this node does not host.
  rpc::load_report empty_report() const;

  /// Rejects all further requests. Those in flight have time until `limit`.
  void drain(time_point limit);
  bool draining() const { return draining_; }
  /// `never` unless the node is draining.
  time_point drain_limit() const { return drain_limit_; }
  /// Whether the drain is over, because nothing is in flight or its time is up.
  bool drained(time_point now) const { return draining_ && (in_flight_ == 0 || now >= drain_limit_); }

  // Totals over all services.
  std::size_t in_flight() const { return in_flight_; }
  std::size_t request_bytes() const { return request_bytes_; }

 private:
  std::optional<reject_reason> unavailable_reason(const service_admission& service) const;
  admission_decision admit_within_limits(service_admission& service, const arriving_request& request);
  static admission_decision reject(const rejection& rejected) {
    return {.action = admission_decision::kind::reject, .rejection = rejected};
  }

  std::size_t request_bytes_max_;
  std::size_t request_bytes_ = 0;
  std::size_t in_flight_ = 0;
  bool draining_ = false;
  time_point drain_limit_ = never;
  random_source random_;
};

}  // namespace troupe::admission
