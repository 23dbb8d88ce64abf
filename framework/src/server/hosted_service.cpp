#include "server/hosted_service.hpp"

#include <algorithm>
#include <utility>

namespace troupe::server {

hosted_service::hosted_service(service_spec what)
    : spec(std::move(what)),
      core(spec.how.admission_options()),
      gauges(spec.how.instances, spec.how.runs_on),
      instances(spec.how.instances) {}

service_instance& hosted_service::idlest() {
  auto* best = &instances.front();
  for (auto& each : instances)
    if (each.actor &&
        (!best->actor || std::pair(each.stuck, each.in_flight) < std::pair(best->stuck, best->in_flight)))
      best = &each;
  return *best;
}

const admission::service_time_estimator::reading& hosted_service::served(time_point now) {
  constexpr duration just_now = 20us;
  if (!looked_ || now - *looked_ >= just_now) {
    served_ = gauges.times.read(now);
    looked_ = now;
  }
  return served_;
}

hosted_service* find_service(const service_table& in, std::string_view name) {
  const auto found = in.find(name);
  return found == in.end() ? nullptr : found->second.get();
}

service_report report_of(const hosted_service& service, time_point now) {
  const auto served = service.gauges.times.read(now);
  const auto unfinished = service.core.in_flight() + service.core.overdue();
  std::uint32_t restarts = 0;
  for (const auto& one : service.instances) restarts += one.life.restarts();
  return {.name = service.spec.name,
          .interface_id = service.spec.interface_id,
          .runs_on = service.spec.how.runs_on,
          .in_flight = service.core.in_flight(),
          .overdue = service.core.overdue(),
          .streams = service.streams,
          .limit = service.spec.how.max_in_flight,
          .queued = unfinished - std::min(unfinished, service.gauges.times.under_way().serving),
          .congested = now <= service.gauges.congested_until.load(std::memory_order_relaxed),
          .counted = service.core.counters(),
          .restarts = restarts,
          .queue_delay = served.queue_delay,
          .service_time = served.service_time,
          .methods = service.totals.methods(),
          .askers = service.askers.all()};
}

}  // namespace troupe::server
