// Admission control for one event loop of a node. When a request arrives, the controller decides whether to
// admit it, reject it, or return it so that the caller picks another replica. It uses only the service's
// state and the configured limits. An admitted request then waits in a `request_queue`.
//
//   const auto decision = controller.admit(service, request);
//   ...
//   controller.release(service, decision.ticket, request_outcome::succeeded);  // if it was admitted
//
// The controller does no I/O and is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "admission/admission_decision.hpp"
#include "admission/service_admission.hpp"
#include "base/rpc/load_report.hpp"

namespace troupe::admission {

struct arriving_request {
  rpc::criticality criticality = rpc::criticality::normal;
  /// True if an already admitted request of the same service is waiting for this request, as in the call
  /// chain A -> B -> A.
  bool is_reentrant = false;
  bool is_long_poll = false;
  float work = 1;                    // see `rpc::work_of`
  std::uint16_t method = no_method;  // a small number that identifies the method
  /// True if the call states its `work`. It then counts as load for all methods, however long it waits.
  bool has_cost = false;
  /// If the service already has this many requests in flight, this request is redirected: returned
  /// unexecuted, so that the caller can try a less loaded replica. 0 disables redirects. See
  /// `service_admission::load_before_burst`.
  std::uint32_t redirect_threshold = 0;
  /// The caller whose token bucket pays for the request. Needed only if the service has a rate limit.
  std::string_view caller{};
  time_point arrived{};
};

class admission_controller {
 public:
  /// `seed` seeds the random numbers that decide which requests get an injected fault.
  explicit admission_controller(std::uint64_t seed) : random_(seed) {}

  admission_decision admit(service_admission& service, const arriving_request& request);
  /// Stops counting a finished request against the limits. Call it exactly once for each admitted request.
  void release(service_admission& service, const ticket& admitted, request_outcome outcome);

  /// Returns the service's load report, including the node's draining flag.
  rpc::load_report report(const service_admission& service, double caller_in_flight, time_point now,
                          std::uint16_t method = no_method) const {
    auto load = service.report(caller_in_flight, now, method);
    if (draining_) load.flags = load.flags | rpc::load_flag::draining;
    return load;
  }
  /// Returns the load report for a service that this node does not host.
  rpc::load_report empty_report() const {
    return {.flags = draining_ ? rpc::load_flag::draining : rpc::load_flag::none};
  }

  /// Starts a graceful shutdown. All further requests are rejected, and those in flight have until `deadline`
  /// to finish.
  void drain(time_point deadline) {
    draining_ = true;
    drain_deadline_ = deadline;
  }
  bool is_draining() const { return draining_; }
  /// Returns `never` if the node is not draining.
  time_point drain_deadline() const { return drain_deadline_; }
  /// Returns true if the node is draining and either no request is in flight or the drain deadline has
  /// passed.
  bool is_drained(time_point now) const { return draining_ && (in_flight_ == 0 || now >= drain_deadline_); }

  /// Returns the total over all services.
  std::size_t in_flight() const { return in_flight_; }

 private:
  std::optional<reject_reason> unavailable_reason(const service_admission& service) const;
  static admission_decision reject(const rejection& rejected) {
    return {.action = admission_decision::kind::reject, .rejection = rejected};
  }

  std::size_t in_flight_ = 0;
  bool draining_ = false;
  time_point drain_deadline_ = never;
  random_source random_;
};

}  // namespace troupe::admission
