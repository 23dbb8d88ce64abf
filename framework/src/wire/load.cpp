#include "wire/load.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>

namespace troupe::wire {

namespace {

std::uint32_t saturated_micros(duration value) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(to_micros(value), UINT32_MAX));
}

}  // namespace

void write(idl::Load::Builder builder, const rpc::load_report& report) {
  builder.setInFlight(report.in_flight);
  builder.setConnectionInFlight(report.caller_in_flight);
  builder.setWorkers(report.workers);
  builder.setQueueMicros(saturated_micros(report.recent.queue_delay));
  builder.setServiceMicros(saturated_micros(report.recent.service_time));
  builder.setConcurrency(report.recent.concurrency);
  builder.setServiceAgeMicros(saturated_micros(report.recent.age));
  builder.setRequestQueueMicros(saturated_micros(report.spent.queued));
  builder.setRequestExecutionMicros(saturated_micros(report.spent.executing));
  builder.setRequestSuspendedMicros(saturated_micros(report.spent.suspended));
  builder.setOverloaded(report.has(rpc::load_flag::overloaded));
  builder.setDraining(report.has(rpc::load_flag::draining));
}

rpc::load_report read(idl::Load::Reader reader) {
  const auto flags = (reader.getOverloaded() ? 1u : 0u) | (reader.getDraining() ? 2u : 0u);
  return {.in_flight = reader.getInFlight(),
          .caller_in_flight = reader.getConnectionInFlight(),
          .workers = reader.getWorkers(),
          .recent = {.queue_delay = std::chrono::microseconds(reader.getQueueMicros()),
                     .service_time = std::chrono::microseconds(reader.getServiceMicros()),
                     .concurrency = std::isfinite(reader.getConcurrency()) ? reader.getConcurrency() : 0,
                     .age = std::chrono::microseconds(reader.getServiceAgeMicros())},
          .flags = static_cast<rpc::load_flag>(flags),
          .spent = {.queued = std::chrono::microseconds(reader.getRequestQueueMicros()),
                    .executing = std::chrono::microseconds(reader.getRequestExecutionMicros()),
                    .suspended = std::chrono::microseconds(reader.getRequestSuspendedMicros())}};
}

}  // namespace troupe::wire
