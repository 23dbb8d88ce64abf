// The results of admission control: admit a request, send it back to its caller, or reject it with a reason.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/rpc/criticality.hpp>
#include <troupe/rpc/idempotency.hpp>

namespace troupe::admission {

/// Why a request was not executed.
enum class reject_reason : std::uint8_t {
  // Stage 1: resource limits.
  in_flight_limit,
  memory_limit,
  peer_memory_limit,
  queue_size_limit,
  queue_delay_limit,
  // Stages 2 to 4.
  deadline_check,
  priority_shedding,
  fair_queuing,
  // Not related to load.
  draining,
  starting,
  restarting,
  injected_fault,
};
inline constexpr std::size_t reject_reason_count = 12;

/// The name of the enumerator, as errors, `troupe stats` and metrics show it.
std::string_view to_string(reject_reason reason);
constexpr bool is_caused_by_load(reject_reason reason) { return reason < reject_reason::draining; }
constexpr code code_of(reject_reason reason) {
  return is_caused_by_load(reason) ? code::resource_exhausted : code::unavailable;
}

/// The flag for the load report that goes with a rejection. One request's short deadline is not an overload.
constexpr rpc::load_flag load_flag_for(reject_reason reason) {
  const bool is_overload = is_caused_by_load(reason) && reason != reject_reason::deadline_check;
  return is_overload ? rpc::load_flag::overloaded : rpc::load_flag::none;
}
/// The advice that goes with a rejection because of load. If a retry is rejected too, the other replicas are
/// probably just as busy.
constexpr rpc::retry_advice retry_advice_for(rpc::attempt_kind attempt) {
  return attempt == rpc::attempt_kind::first ? rpc::retry_advice::may_retry : rpc::retry_advice::do_not_retry;
}

/// A reason, and the figures that led to it. Figures that do not apply to the reason are 0.
struct rejection {
  reject_reason reason = reject_reason::in_flight_limit;
  std::size_t count = 0;  // requests in flight, bytes in use, or requests in the queue
  std::size_t limit = 0;  // the limit on `count`
  rpc::criticality criticality = rpc::criticality::normal;
  double level = 0;           // see troupe/detail/rpc/shedding_level.hpp
  double work_share = 0;      // of all arriving work, the fraction that comes from the request's flow
  duration waited{0};         // in the queue so far
  duration expected_wait{0};  // the further wait behind the requests ahead of it
  duration allowed_wait{0};   // the further wait that its deadline and max_queue_delay permit
  duration execution_time{0};
};

/// The error text for the caller: the reason, its figures and the remedy.
std::string describe(const rejection& rejected);

struct admission_decision {
  enum class kind : std::uint8_t {
    admit,   // in flight until admission_controller::release
    bounce,  // sent back with a load report, because the caller knows a less loaded replica
    reject,
  };
  kind action = kind::admit;
  admission::rejection rejection{};  // if rejected

  // The effects of an injected fault on an admitted request.
  bool injects_failure = false;
  duration injected_delay{0};
};

/// How an admitted request ended.
enum class request_outcome : std::uint8_t {
  succeeded,
  failed,    // executed, with an error as its result
  expired,   // not executed: its deadline passed, it was cancelled, or its service died first
  rejected,  // not executed: the request queue rejected it
};

/// Totals of one service since it started.
struct admission_counters {
  std::uint64_t requests = 0;  // admitted
  std::uint64_t redirected = 0;
  std::uint64_t expired = 0;
  std::uint64_t failed = 0;
  struct rejections {
    std::uint64_t count = 0;
    rejection latest;
  };
  std::array<rejections, reject_reason_count> rejected{};  // indexed by reject_reason

  std::uint64_t total_rejected() const;
};

}  // namespace troupe::admission
