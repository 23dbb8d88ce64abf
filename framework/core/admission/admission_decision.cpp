#include "admission/admission_decision.hpp"

#include <cmath>
#include <cstdio>

#include "base/format_bytes.hpp"

namespace troupe::admission {

namespace {

std::string percent(double fraction) { return std::to_string(std::lround(fraction * 100)) + "%"; }

std::string describe_queue(const rejection& rejected) {
  return "queue length " + std::to_string(rejected.count) + ", waited " + format_duration(rejected.waited) +
         ", expected further wait " + format_duration(rejected.expected_wait) + ", allowed wait " +
         format_duration(rejected.allowed_wait) + ", expected execution time " +
         format_duration(rejected.execution_time);
}

std::string describe_priority(const rejection& rejected) {
  return "criticality " + std::string(rpc::to_string(rejected.criticality)) + ", shedding priority " +
         percent(rejected.shedding_priority);
}

std::string describe_rate_limit(const rejection& rejected) {
  std::array<char, 32> rate{};
  std::snprintf(rate.data(), rate.size(), "%.7g", rejected.allowed_rate);
  return "too many requests (rate_limit): each caller is limited to " + std::string(rate.data()) +
         " per second on this replica, with a burst of " + std::to_string(rejected.limit) + "; retry after " +
         format_duration(rejected.retry_after) +
         ", or raise rate_limit in the service's traffic policy or hosting options";
}

std::string describe_overload(const rejection& rejected) {
  switch (rejected.reason) {
    case reject_reason::in_flight_limit:
      return "the limit for " + std::string(rpc::to_string(rejected.criticality)) + " requests is " +
             std::to_string(rejected.limit) + " in flight; raise hosting.max_in_flight or add replicas";
    case reject_reason::memory_limit:
      return "requests in flight use " + format_bytes(rejected.count) + " of " +
             format_bytes(rejected.limit) + "; send fewer large requests, or raise server.max_memory_bytes";
    case reject_reason::peer_memory_limit:
      return "the node already holds " + format_bytes(rejected.count) +
             " of this caller's requests and open streams; make fewer calls at once, or raise "
             "server.max_memory_bytes, of which one peer gets a share (" +
             format_bytes(rejected.limit) + ")";
    case reject_reason::queue_size_limit:
      return "the queue is limited to " + std::to_string(rejected.limit) +
             " requests, and this one had the lowest priority (" + describe_priority(rejected) +
             "); raise hosting.max_in_flight or add replicas";
    case reject_reason::queue_delay_limit:
      return "not all queued requests can start within the limit (" + describe_priority(rejected) + ", " +
             describe_queue(rejected) + "); raise hosting.max_queue_delay or add replicas";
    case reject_reason::deadline_check:
      return "the request cannot meet its deadline (" + describe_queue(rejected) +
             "); increase the timeout or add replicas";
    case reject_reason::priority_shedding:
      return "not all queued requests can run in time, and this one had the lowest priority (" +
             describe_priority(rejected) + ", " + describe_queue(rejected) +
             "); reduce the request rate or add replicas";
    case reject_reason::fair_queuing:
      return "not all queued requests can run in time, and " + percent(rejected.work_share) +
             " of the work comes from this caller and method (" + describe_queue(rejected) +
             "); reduce the request rate or add replicas";
    default:
      return {};
  }
}

}  // namespace

std::string_view to_string(reject_reason reason) {
  constexpr std::array<std::string_view, reject_reason_count> names = {
      "in_flight_limit", "memory_limit",      "peer_memory_limit", "queue_size_limit", "queue_delay_limit",
      "deadline_check",  "priority_shedding", "fair_queuing",      "draining",         "starting",
      "restarting",      "not_ready",         "injected_fault",    "rate_limit"};
  return names[static_cast<std::size_t>(reason)];
}

std::string describe(const rejection& rejected) {
  switch (rejected.reason) {
    case reject_reason::draining:
      return "the node is draining";
    case reject_reason::starting:
      return "the service is starting";
    case reject_reason::restarting:
      return "the service is restarting";
    case reject_reason::not_ready:
      return "the service has reported that it is not ready (troupe members shows why)";
    case reject_reason::injected_fault:
      return "rejected by fault injection";
    case reject_reason::rate_limit:
      return describe_rate_limit(rejected);
    default:
      return "overloaded (" + std::string(to_string(rejected.reason)) + "): " + describe_overload(rejected);
  }
}

std::uint64_t admission_counters::total_rejected() const {
  std::uint64_t total = 0;
  for (const auto& reason_counters : rejected) total += reason_counters.count;
  return total;
}

}  // namespace troupe::admission
