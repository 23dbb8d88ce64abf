#include "admission/admission_decision.hpp"

#include <cstdio>

#include "base/format_bytes.hpp"
#include "base/strings.hpp"

namespace troupe::admission {

namespace {

std::string describe_wait(const rejection& rejected) {
  return "this " + std::string(rpc::to_string(rejected.criticality)) + " request waited for " +
         format_duration(rejected.waited) + " in a queue of " + std::to_string(rejected.count);
}

std::string describe_rate_limit(const rejection& rejected) {
  std::array<char, 32> rate{};
  std::snprintf(rate.data(), rate.size(), "%.7g", rejected.allowed_rate);
  return "too many requests (rate_limit): each caller is limited to " + std::string(rate.data()) +
         " per second on this replica, with a burst of " + std::to_string(rejected.limit) + "; retry after " +
         format_duration(rejected.retry_after) +
         ", or raise rate_limit in the service's traffic policy or hosting options";
}

std::string describe_cause(const rejection& rejected) {
  switch (rejected.reason) {
    case reject_reason::in_flight_limit:
      return "the limit for " + std::string(rpc::to_string(rejected.criticality)) + " requests is " +
             std::to_string(rejected.limit) + " in flight; raise hosting.max_in_flight or add replicas";
    case reject_reason::memory_limit:
      return "the requests in flight need " + format_bytes(rejected.count) + ", but may use " +
             format_bytes(rejected.limit) + "; send fewer large requests, or raise max_memory_bytes";
    case reject_reason::peer_memory_limit:
      return "the node already holds " + format_bytes(rejected.count) +
             " of this caller's requests; make fewer calls at once, or raise "
             "max_memory_bytes, of which one peer gets a share (" +
             format_bytes(rejected.limit) + ")";
    case reject_reason::queue_size_limit:
      return "the queue is limited to " + std::to_string(rejected.limit) +
             " requests, and this one had the lowest priority; raise hosting.max_in_flight or add replicas";
    case reject_reason::queue_delay_limit:
      return describe_wait(rejected) + "; raise hosting.max_queue_delay or add replicas";
    case reject_reason::queue_timeout:
      return describe_wait(rejected) +
             ", in which requests miss their deadlines; reduce the request rate, or add capacity";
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
  }
  return {};
}

}  // namespace

std::string_view to_string(reject_reason reason) {
  return strings::enum_name(reason, {"in_flight_limit", "memory_limit", "peer_memory_limit",
                                     "queue_size_limit", "queue_delay_limit", "queue_timeout", "draining",
                                     "starting", "restarting", "not_ready", "injected_fault", "rate_limit"});
}

std::string describe(const rejection& rejected) {
  if (!is_caused_by_load(rejected.reason)) return describe_cause(rejected);
  return "overloaded (" + std::string(to_string(rejected.reason)) + "): " + describe_cause(rejected);
}

}  // namespace troupe::admission
