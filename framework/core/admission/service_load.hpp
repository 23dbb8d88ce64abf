// The requests in flight at one service and the recent times of each method, from which load reports are
// made.
//
// The methods of a service compete for its threads and connections, so they share one load. The exception is
// a method that waits long: its handlers stay suspended for seconds, and ten times as long as those of
// another method. It is probably a long poll that is not declared as one. Its many idle requests would hide
// the few that delay the other methods, so those methods do not count them. Not thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/time.hpp>

#include "admission/admission_decision.hpp"
#include "admission/request_times.hpp"
#include "base/rpc/load_report.hpp"

namespace troupe::admission {

/// Methods are numbered as in `arriving_request::method`.
class service_load {
 public:
  /// Prepares the state of `method`. The tickets that `add` and `record` get must be for such a method, or
  /// `no_method`.
  void prepare(std::uint16_t method) {
    if (method >= method_count_) add_methods(method + 1u);
  }
  /// Counts the request as in flight with this `work`, or stops counting it if `work` is negative.
  void add(const ticket& admitted, double work) {
    total_ += work;
    if (admitted.has_cost) return;
    method_state& method = methods_[admitted.method];
    method.load += work;
    if (method.waits_long) long_waits_ += work;
  }
  /// Adds a request that ended at `now` to the averages; see `request_times::record`. This can change whether
  /// its method waits long, also for the requests that are in flight.
  void record(const ticket& admitted, const rpc::time_spent& spent, bool failed, time_point now);

  /// Returns the total cost of the requests in flight.
  double total() const { return total_; }
  /// Returns the part of `total` that a new request of `method` competes with.
  double load_for(std::uint16_t method) const {
    return long_waits_ == 0 || find(method).waits_long ? total_ : total_ - long_waits_;
  }
  /// Returns a report with only the load and the times. `method` may be any number.
  rpc::load_report report(std::uint16_t method, time_point now) const {
    const method_state& state = find(method);
    return {.in_flight = total_,
            .long_waits = long_waits_,
            .method = method,
            .is_long_wait = state.waits_long,
            .recent = state.times.averages_per_cost(now)};
  }
  /// Returns the average queue delay and service time of the recent requests of all methods.
  rpc::recent_requests overall_averages() const {
    return {.queue_delay = from_seconds(queue_seconds_), .service_time = from_seconds(service_seconds_)};
  }

 private:
  struct method_state {
    double load = 0;          // of its requests without a cost
    double wait_seconds = 0;  // the average of their `time_spent::suspended`
    std::uint32_t samples = 0;
    bool waits_long = false;
    request_times times;
  };

  const method_state& find(std::uint16_t method) const {
    return methods_[method < method_count_ ? method : no_method];
  }
  [[gnu::cold]] void add_methods(std::uint32_t count);
  [[gnu::cold]] void classify(method_state& method);

  std::uint32_t method_count_ = no_method + 1;
  std::vector<method_state> methods_ = std::vector<method_state>(method_count_);
  double total_ = 0, long_waits_ = 0;
  double queue_seconds_ = 0, service_seconds_ = 0;
  std::uint32_t samples_ = 0;
};

}  // namespace troupe::admission
