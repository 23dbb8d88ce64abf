#include "admission/admission_controller.hpp"

namespace troupe::admission {

std::optional<reject_reason> admission_controller::unavailable_reason(
    const service_admission& service) const {
  if (draining_) return reject_reason::draining;
  if (service.life().now() == lifecycle::phase::serving) return std::nullopt;
  return service.life().now() == lifecycle::phase::starting ? reject_reason::starting
                                                            : reject_reason::restarting;
}

admission_decision admission_controller::admit_within_limits(service_admission& service,
                                                             const arriving_request& request) {
  // Rejecting a reentrant request would also fail the admitted request that waits for it.
  const auto limit =
      request.is_reentrant ? 2 * service.options_.max_in_flight : service.limit(request.criticality);
  if (service.in_flight() >= limit)
    return reject({reject_reason::in_flight_limit, service.in_flight(), limit, request.criticality});
  if (request_bytes_ + request.bytes > request_bytes_max_)
    return reject({reject_reason::memory_limit, request_bytes_, request_bytes_max_});
  const auto fault = service.fault().next(random_);
  if (fault == injected_fault::strike::refused) return reject({reject_reason::injected_fault});

  ++service.in_flight_;
  ++service.counters_.requests;
  ++in_flight_;
  request_bytes_ += request.bytes;
  if (fault == injected_fault::strike::failed) return {.injects_failure = true};
  return {.injected_delay = service.fault().delay};
}

void admission_controller::release(service_admission& service, std::size_t bytes, request_outcome outcome,
                                   bool was_overdue) {
  --(was_overdue ? service.overdue_ : service.in_flight_);
  service.counters_.failed += outcome == request_outcome::failed;
  service.counters_.expired += outcome == request_outcome::expired;
  --in_flight_;
  request_bytes_ -= bytes;
}

rpc::load_report admission_controller::report(const service_admission& service,
                                              const service_time_estimator::reading& times,
                                              std::uint32_t from_caller) const {
  auto load = service.report(times, from_caller);
  if (draining_) load.flags = load.flags | rpc::load_flag::draining;
  return load;
}

rpc::load_report admission_controller::empty_report() const {
  return {.flags = draining_ ? rpc::load_flag::draining : rpc::load_flag::none};
}

void admission_controller::drain(time_point limit) {
  draining_ = true;
  drain_limit_ = limit;
}

}  // namespace troupe::admission
