// The admission state of one service on one node: its requests in flight, its counters and its lifecycle.
//
// Requests are admitted and released through `admission_controller`. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include <troupe/member.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "admission/admission_decision.hpp"
#include "admission/options.hpp"
#include "admission/rate_limiter.hpp"
#include "admission/service_load.hpp"
#include "base/rpc/load_report.hpp"

namespace troupe::admission {

/// Fault injection for one service: delays, rejects or fails requests, to test how callers cope.
struct injected_fault {
  duration delay{0};  // added to each request before it is passed to the service
  // The percentages of requests to reject and to fail; their sum is at most 100. A rejected request is
  // reported as not executed, which exercises failover. A failed request gets an error as if it had been
  // executed, which exercises the caller's error handling.
  unsigned reject_percent = 0;
  unsigned fail_percent = 0;

  enum class effect : std::uint8_t { none, reject, fail };
  /// Randomly decides whether the next request is rejected, fails or is unaffected. Does not advance `random`
  /// if both percentages are 0.
  effect draw_effect(random_source& random) const {
    if (reject_percent + fail_percent == 0) return effect::none;
    const auto roll = random.below(100);
    return roll < reject_percent                  ? effect::reject
           : roll < reject_percent + fail_percent ? effect::fail
                                                  : effect::none;
  }
};

enum class service_phase : std::uint8_t {
  starting,  // the first instance is being constructed
  serving,   // during a restart, requests queue until the instance has been constructed
  down,      // all instances have crashed, or the node is stopping
};

class service_admission {
 public:
  explicit service_admission(const options& config) : options_(config) {}

  bool has_rate_limit() const { return rate_limiter_ != nullptr; }
  /// Replaces the token buckets, or removes the rate limit if `limiter` is null. Objects that share a limiter
  /// must not admit requests concurrently.
  void set_rate_limiter(std::shared_ptr<rate_limiter> limiter) { rate_limiter_ = std::move(limiter); }

  std::uint32_t in_flight() const { return in_flight_; }
  /// Returns the total cost of the requests in flight that are not long polls, and of the streams that have
  /// one.
  double load() const { return load_.total(); }
  /// Returns the load that a request of `method` competes with, without the requests that have arrived within
  /// the last 250 us or less. Such a burst probably reaches the other replicas too, so it is no reason to
  /// redirect a request to them.
  double load_before_burst(std::uint16_t method, time_point now) const {
    return std::max(load_.load_for(method) - (now < burst_end_ ? burst_size_ : 0), 0.);
  }
  /// Returns the number of requests that are still executing long after their deadline. They do not count as
  /// in flight.
  std::uint32_t overdue() const { return overdue_; }

  std::uint32_t limit(rpc::criticality criticality) const {
    return limit_for(criticality, options_.max_in_flight);
  }

  /// `defer` stops counting an admitted request as in flight, because it has ended or is postponed. `resume`
  /// counts it, when it is admitted and after it was postponed.
  void defer(const ticket& admitted) { --in_flight_, load_.add(admitted, -admitted.work); }
  void resume(const ticket& admitted) { ++in_flight_, load_.add(admitted, admitted.work); }
  /// Counts an open stream as load, or stops counting it if `work` is negative.
  void add_stream_load(float work) { load_.add({.has_cost = true}, work); }
  /// Moves one request from the in-flight count to the overdue count, because it is still executing long
  /// after its deadline. Returns false and does nothing if `max_in_flight` requests are already overdue.
  bool mark_overdue(ticket& admitted) {
    if (overdue_ >= options_.max_in_flight) return false;
    defer(admitted);
    ++overdue_;
    admitted.is_overdue = true;
    return true;
  }

  /// Adds a request whose handler has finished, or has opened a stream without a cost, to the averages in the
  /// load report.
  void record_times(const ticket& admitted, const rpc::time_spent& spent, bool failed, time_point now) {
    if (admitted.work > 0) load_.record(admitted, spent, failed, now);
  }
  /// Builds the report of this service's load that is sent to a caller. `caller_in_flight` is the number of
  /// that caller's own requests in flight here, and `method` is the called method.
  rpc::load_report report(double caller_in_flight, time_point now, std::uint16_t method = no_method) const {
    auto load = load_.report(method, now);
    load.caller_in_flight = caller_in_flight;
    load.workers = options_.workers;
    if (in_flight_ >= limit(rpc::criticality::normal)) load.flags = rpc::load_flag::overloaded;
    return load;
  }
  rpc::recent_requests overall_averages() const { return load_.overall_averages(); }
  const admission_counters& counters() const { return counters_; }
  /// Adds a rejection to the counters. Call it once for each request that admission control or the request
  /// queue rejects.
  void count_rejection(const rejection& rejected) {
    auto& reason_counters = counters_.rejected[static_cast<std::size_t>(rejected.reason)];
    ++reason_counters.count;
    reason_counters.latest = rejected;
  }
  /// Counts a request as failed because of how its stream ended, after it was released as succeeded.
  void count_failed_stream() { ++counters_.failed; }

  /// Requests are rejected unless the service is `serving` and `ready`.
  service_phase phase = service_phase::starting;
  ready_state readiness = ready_state::ready;
  bool is_withheld = false;  // The node keeps the service from starting to serve.
  injected_fault fault;

 private:
  friend class admission_controller;

  void record_arrival(const ticket& admitted, time_point now) {
    if (now >= burst_end_) burst_end_ = now + burst_window, burst_size_ = 0;
    burst_size_ += admitted.work;
  }

  static constexpr duration burst_window = std::chrono::microseconds(250);

  options options_;
  std::shared_ptr<rate_limiter> rate_limiter_;  // null if the service has no rate limit
  std::uint32_t in_flight_ = 0;
  service_load load_;
  std::uint32_t overdue_ = 0;
  double burst_size_ = 0;
  time_point burst_end_{};
  admission_counters counters_;
};

}  // namespace troupe::admission
