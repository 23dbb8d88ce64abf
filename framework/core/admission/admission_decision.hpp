// The results of admission control: admit a request, redirect it (return it to its caller unexecuted, to be
// sent to a less loaded replica), or reject it with a reason.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/method_traits.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/load_report.hpp"

namespace troupe::admission {

/// The reason why a request was rejected. framework/docs/concepts/overload-control.md describes the stages.
enum class reject_reason : std::uint8_t {
  // A fixed resource limit was reached.
  in_flight_limit,
  memory_limit,
  peer_memory_limit,
  queue_size_limit,
  queue_delay_limit,
  // Load shedding by the request queue.
  queue_timeout,
  // Not related to load.
  draining,
  starting,
  restarting,
  not_ready,
  injected_fault,
  rate_limit,
};
inline constexpr std::size_t reject_reason_count = 12;

/// Returns the name of the enumerator, as shown in errors, metrics and `troupe top`.
std::string_view to_string(reject_reason reason);
constexpr bool is_caused_by_load(reject_reason reason) { return reason < reject_reason::draining; }
constexpr code code_of(reject_reason reason) {
  return is_caused_by_load(reason) || reason == reject_reason::rate_limit ? code::resource_exhausted
                                                                          : code::unavailable;
}

/// Returns the retry advice for a request that was shed. Only a first attempt may be retried: if a retry is
/// rejected too, the other replicas are probably just as busy.
constexpr rpc::retry_advice retry_advice_for(rpc::attempt_kind attempt) {
  return attempt == rpc::attempt_kind::first ? rpc::retry_advice::may_retry : rpc::retry_advice::do_not_retry;
}

/// Returns the part of `limit` that work of this criticality may use, rounded up. The rest is reserved for
/// more critical work.
constexpr std::uint32_t limit_for(rpc::criticality criticality, std::uint32_t limit) {
  constexpr std::array<std::uint64_t, rpc::criticality_count> percent = {70, 90, 100};
  return static_cast<std::uint32_t>((limit * percent[static_cast<std::size_t>(criticality)] + 99) / 100);
}

/// A rejection reason and the measurements that led to it. Fields that do not apply to the reason are 0.
struct rejection {
  reject_reason reason = reject_reason::in_flight_limit;
  std::size_t count = 0;  // requests in flight, bytes in use, or requests in the queue
  std::size_t limit = 0;  // the limit on `count`, or the burst size of a rate limit
  rpc::criticality criticality = rpc::criticality::normal;
  duration waited{0};            // the time in the queue
  double allowed_rate = 0;       // the rate limit, in requests per second
  duration retry_after{0};       // time until the rate limit admits the caller's next request
  bool is_for_one_lock = false;  // it was held back by a `bottleneck`, which other requests may not need
};

/// Returns the flags for the load report that is sent to the caller with a rejection.
constexpr rpc::load_flag load_flag_for(const rejection& rejected) {
  if (rejected.is_for_one_lock) return rpc::load_flag::shed;
  if (rejected.reason == reject_reason::queue_timeout)
    return rpc::load_flag::overloaded | rpc::load_flag::shed;
  return is_caused_by_load(rejected.reason) ? rpc::load_flag::overloaded : rpc::load_flag::none;
}

/// Returns the error message for the caller: the reason, the measurements and the remedy.
std::string describe(const rejection& rejected);

/// The method number in a load query that names none.
inline constexpr std::uint16_t no_method = 0;

/// What admission control has counted for one admitted request.
struct ticket {
  float work = 0;         // the load that the request counts as; 0 for a long poll
  float concurrency = 0;  // the load that the request competed with when it arrived, including itself
  std::uint16_t method = no_method;  // see `arriving_request`
  bool has_cost = false;
  bool is_overdue = false;  // see `service_admission::mark_overdue`
};

struct admission_decision {
  enum class kind : std::uint8_t {
    admit,     // counts as in flight until `admission_controller::release`
    redirect,  // returned unexecuted with a load report, so that the caller can pick a less loaded replica
    reject,
  };
  kind action = kind::admit;
  admission::rejection rejection{};  // valid only if `action` is `reject`
  admission::ticket ticket{};        // valid only if `action` is `admit`

  // The effects of an injected fault on an admitted request.
  bool injects_failure = false;
  duration injected_delay{0};
};

/// How an admitted request ended.
enum class request_outcome : std::uint8_t {
  succeeded,
  failed,    // executed, and returned an error or missed its deadline
  expired,   // ended by a cancellation, or not executed because its deadline passed or its service crashed
  rejected,  // not executed: the request queue rejected it
};

/// Cumulative request counters of one service.
struct admission_counters {
  std::uint64_t requests = 0;  // admitted requests
  std::uint64_t redirected = 0;
  std::uint64_t expired = 0;
  std::uint64_t failed = 0;
  struct rejections {
    std::uint64_t count = 0;
    rejection latest;
  };
  std::array<rejections, reject_reason_count> rejected{};  // indexed by reject_reason
};

}  // namespace troupe::admission
