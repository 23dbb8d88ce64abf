#include "admission/admission_controller.hpp"

#include <algorithm>

namespace troupe::admission {

std::optional<reject_reason> admission_controller::unavailable_reason(
    const service_admission& service) const {
  if (draining_) return reject_reason::draining;
  if (service.phase == service_phase::down) return reject_reason::restarting;
  if (service.phase == service_phase::starting || service.readiness == ready_state::starting)
    return reject_reason::starting;
  if (service.readiness == ready_state::not_ready || service.is_withheld) return reject_reason::not_ready;
  return std::nullopt;
}

admission_decision admission_controller::admit(service_admission& service, const arriving_request& request) {
  if (const auto reason = unavailable_reason(service)) return reject({.reason = *reason});
  if (request.redirect_threshold > 0 &&
      service.load_before_burst(request.method, request.arrived) >= request.redirect_threshold) {
    ++service.counters_.redirected;
    return {.action = admission_decision::kind::redirect};
  }
  // A reentrant request (A -> B -> A) gets twice the limit, because rejecting it would also fail the already
  // admitted request that is waiting for it.
  const auto limit =
      request.is_reentrant ? 2 * service.options_.max_in_flight : service.limit(request.criticality);
  if (service.in_flight() >= limit)
    return reject({reject_reason::in_flight_limit, service.in_flight(), limit, request.criticality});
  const auto effect = service.fault.draw_effect(random_);
  if (effect == injected_fault::effect::reject) return reject({reject_reason::injected_fault});
  // The rate limit comes last, so that a request that is redirected or rejected above costs no token.
  if (auto* const limiter = service.rate_limiter_.get())
    if (const auto wait = limiter->try_acquire(request.caller, request.arrived, std::max(request.work, 1.f));
        wait > duration::zero())
      return reject({.reason = reject_reason::rate_limit,
                     .limit = limiter->burst(),
                     .allowed_rate = limiter->per_second(),
                     .retry_after = wait});

  service.load_.prepare(request.method);
  const ticket admitted{
      .work = request.is_long_poll ? 0 : request.work,
      .concurrency = static_cast<float>(service.load_.load_for(request.method) + request.work),
      .method = request.method,
      .has_cost = request.has_cost};
  service.resume(admitted);
  service.record_arrival(admitted, request.arrived);
  ++service.counters_.requests;
  ++in_flight_;
  if (effect == injected_fault::effect::fail) return {.ticket = admitted, .injects_failure = true};
  return {.ticket = admitted, .injected_delay = service.fault.delay};
}

void admission_controller::release(service_admission& service, const ticket& admitted,
                                   request_outcome outcome) {
  if (admitted.is_overdue)
    --service.overdue_;
  else
    service.defer(admitted);
  service.counters_.failed += outcome == request_outcome::failed;
  service.counters_.expired += outcome == request_outcome::expired;
  --in_flight_;
}

}  // namespace troupe::admission
