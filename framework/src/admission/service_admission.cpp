#include "admission/service_admission.hpp"

#include <algorithm>
#include <array>

namespace troupe::admission {

std::uint32_t service_admission::limit(rpc::criticality criticality) const {
  if (!options_.priority_shedding) return options_.max_in_flight;
  constexpr std::array<std::uint64_t, rpc::criticality_count> percent = {70, 90, 100};
  const auto hundredths = options_.max_in_flight * percent[static_cast<std::size_t>(criticality)];
  return static_cast<std::uint32_t>((hundredths + 99) / 100);
}

bool service_admission::should_redirect(std::uint32_t threshold,
                                        const service_time_estimator::started_counts& started) const {
  return in_flight_ + overdue_ > started.total &&
         in_flight_ - suspended_in_flight(started.suspended) >= threshold;
}

bool service_admission::mark_overdue() {
  if (overdue_ >= options_.max_in_flight) return false;
  --in_flight_;
  ++overdue_;
  return true;
}

void service_admission::count_rejection(const rejection& rejected) {
  auto& reason_counters = counters_.rejected[static_cast<std::size_t>(rejected.reason)];
  ++reason_counters.count;
  reason_counters.latest = rejected;
}

std::uint32_t service_admission::suspended_in_flight(std::uint32_t suspended) const {
  return std::min(suspended - std::min(overdue_, suspended), in_flight_);
}

rpc::load_report service_admission::report(const service_time_estimator::snapshot& times,
                                           std::uint32_t caller_in_flight) const {
  const bool is_full = in_flight_ >= limit(rpc::criticality::normal);
  return {.in_flight = in_flight_,
          .suspended = suspended_in_flight(times.suspended),
          .caller_in_flight = caller_in_flight,
          .workers = options_.workers,
          .limit = options_.max_in_flight,
          .queue_delay = times.queue_delay,
          .service_time = times.service_time,
          .service_time_age = times.service_age,
          .flags = is_full ? rpc::load_flag::overloaded : rpc::load_flag::none};
}

}  // namespace troupe::admission
