#include "wire/load.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::wire {

namespace {

std::uint32_t saturated_micros(duration value) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(to_micros(value), UINT32_MAX));
}

/// Returns a count that a peer has sent, within a range in which arithmetic on it is safe.
float bounded_count(float count) { return count > 0 ? std::min(count, 1e9f) : 0; }

}  // namespace

void write_load(reply_header& header, const rpc::load_report& report) {
  header.in_flight = static_cast<float>(report.in_flight);
  header.connection_in_flight = static_cast<float>(report.caller_in_flight);
  header.workers = report.workers;
  header.load_flags = static_cast<std::uint32_t>(report.flags);
  header.queue_micros = saturated_micros(report.recent.queue_delay);
  header.service_micros = saturated_micros(report.recent.service_time);
  header.service_age_micros = saturated_micros(report.recent.age);
  header.concurrency = report.recent.concurrency;
  header.request_queue_micros = saturated_micros(report.spent.queued);
  header.request_execution_micros = saturated_micros(report.spent.executing);
  header.request_suspended_micros = saturated_micros(report.spent.suspended);
}

rpc::load_report read_load(const reply_header& header, std::string_view metrics) {
  using std::chrono::microseconds;
  constexpr auto known_flags = static_cast<std::uint32_t>(rpc::load_flag::overloaded_and_draining);
  return {.in_flight = bounded_count(header.in_flight),
          .caller_in_flight = bounded_count(header.connection_in_flight),
          .workers = header.workers,
          .recent = {.queue_delay = microseconds(header.queue_micros),
                     .service_time = microseconds(header.service_micros),
                     .concurrency = bounded_count(header.concurrency),
                     .age = microseconds(header.service_age_micros)},
          .flags = static_cast<rpc::load_flag>(header.load_flags & known_flags),
          .spent = {.queued = microseconds(header.request_queue_micros),
                    .executing = microseconds(header.request_execution_micros),
                    .suspended = microseconds(header.request_suspended_micros)},
          .metrics = metrics};
}

}  // namespace troupe::wire
