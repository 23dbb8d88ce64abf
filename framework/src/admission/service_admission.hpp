// The admission state of one service on one node: its requests in flight, its counters and its lifecycle.
//
// Requests enter and leave through admission_controller. Not thread-safe.
#pragma once

#include <cstdint>

#include <troupe/admission/options.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/rpc/criticality.hpp>

#include "admission/admission_decision.hpp"
#include "admission/injected_fault.hpp"
#include "admission/restart_policy.hpp"
#include "admission/service_time_estimator.hpp"

namespace troupe::admission {

class service_admission {
 public:
  explicit service_admission(const options& config) : options_(config) {}

  std::uint32_t in_flight() const { return in_flight_; }
  /// Requests that are still executing long after their deadline. They do not count as in flight.
  std::uint32_t overdue() const { return overdue_; }

  /// The in-flight limit for requests of this criticality; at least 1. With priority shedding, normal
  /// requests may use 90% of max_in_flight and sheddable ones 70%, which keeps room for more critical ones.
  std::uint32_t limit(rpc::criticality criticality) const;
  /// Whether a request that tolerates fewer than `threshold` others goes back to its caller. Suspended
  /// requests do not count, and no request goes back unless some are waiting to start.
  bool should_bounce(std::uint32_t threshold, const service_time_estimator::begun& started) const;

  /// An admitted request that has not started waits outside the service. It is not in flight until `resume`.
  void defer() { --in_flight_; }
  void resume() { ++in_flight_; }
  /// Moves one request from in flight to overdue. Returns false if max_in_flight are overdue already.
  bool mark_overdue();

  /// `from_caller` is the number of requests in flight from the caller that receives the report.
  rpc::load_report report(const service_time_estimator::reading& times, std::uint32_t from_caller) const;
  const admission_counters& counters() const { return counters_; }
  /// Call once for each rejected request, whichever stage rejected it.
  void count_rejection(const rejection& rejected);

  lifecycle& life() { return life_; }
  const lifecycle& life() const { return life_; }
  void set_fault(const injected_fault& fault) { fault_ = fault; }
  const injected_fault& fault() const { return fault_; }

 private:
  friend class admission_controller;

  /// How many of the suspended requests count as in flight.
  std::uint32_t suspended_in_flight(std::uint32_t suspended) const;

  options options_;
  lifecycle life_;
  injected_fault fault_;
  std::uint32_t in_flight_ = 0;
  std::uint32_t overdue_ = 0;
  admission_counters counters_;
};

}  // namespace troupe::admission
