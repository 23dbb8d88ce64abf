#include "admission/service_admission.hpp"

#include <array>

namespace troupe::admission {

std::uint32_t service_admission::limit(rpc::criticality criticality) const {
  constexpr std::array<std::uint64_t, rpc::criticality_count> percent = {70, 90, 100};
  const auto hundredths = options_.max_in_flight * percent[static_cast<std::size_t>(criticality)];
  return static_cast<std::uint32_t>((hundredths + 99) / 100);
}

bool service_admission::mark_overdue(ticket& admitted) {
  if (overdue_ >= options_.max_in_flight) return false;
  defer(admitted);
  ++overdue_;
  admitted.is_overdue = true;
  return true;
}

void service_admission::count_rejection(const rejection& rejected) {
  auto& reason_counters = counters_.rejected[static_cast<std::size_t>(rejected.reason)];
  ++reason_counters.count;
  reason_counters.latest = rejected;
}

rpc::load_report service_admission::report(double caller_in_flight, time_point now) const {
  const bool is_full = in_flight_ >= limit(rpc::criticality::normal);
  return {.in_flight = load_,
          .caller_in_flight = caller_in_flight,
          .workers = options_.workers,
          .recent = times_.averages_per_cost(now),
          .flags = is_full ? rpc::load_flag::overloaded : rpc::load_flag::none};
}

}  // namespace troupe::admission
