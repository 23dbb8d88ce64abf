// The run of a request's handler: where it runs, and how it spends its time.
//
// Only the service's actor changes it. The event loop reads it once the handler has finished or opened a
// stream, after which the timings are constant.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/rpc/load_report.hpp"
#include "base/rpc/span_attributes.hpp"
#include "server/request_head.hpp"

namespace troupe::server {

class service_queue;

/// Identifies one instance of a service by the queue from which it takes requests, and its index there.
struct queue_consumer {
  service_queue* queue = nullptr;
  std::size_t instance = 0;
};

class execution {
 public:
  explicit execution(const request_head& head) : head_(head) {}

  /// Records that the handler has suspended at a `co_await` for the first time.
  void suspend(time_point now) {
    if (!is_complete()) executing_ = now - started_at_;
  }
  /// Returns the entry for a wait that the handler begins at `now`, such as for a semaphore. Like a nested
  /// call, the wait has the remaining time as its timeout.
  admission::queued_request as_waiter(time_point now) const;
  /// The time during which the handler has at least one such wait counts as queue time.
  void begin_wait(time_point now);
  void end_wait(time_point now);

  const queue_consumer& consumer() const { return consumer_; }
  bool has_started() const { return started_at_ != time_point{}; }
  time_point started_at() const { return started_at_; }
  /// Returns true if the handler has finished or opened a stream.
  bool is_complete() const { return completed_at_ != time_point{}; }
  time_point completed_at() const { return completed_at_; }
  /// Splits the request's time into queueing, execution and suspension. Execution covers the handler's run up
  /// to its first suspension and its run after the last one. The time in between counts as suspension,
  /// except for the waits that `begin_wait` records. An injected delay is suspension too.
  /// REQUIRES: `is_complete()`.
  rpc::time_spent timings() const {
    const auto other = completed_at_ - head_.arrived - executing_;
    const auto queued = std::min(queued_, other);
    return {.queued = queued, .executing = executing_, .suspended = other - queued};
  }

  admission::request_queue::start queue_start;            // Used only by the `service_queue`.
  admission::request_queue::visit_list visits;            // Likewise.
  std::vector<std::uint64_t> features;                    // Caches `features_of`.
  bool shows_persistent_timeouts = false;                 // The result of `request_queue::finish`.
  std::uint64_t fingerprint = 0;                          // Caches `fingerprint_of`.
  std::unique_ptr<rpc::span_attributes> span_attributes;  // May be null. Constant once `is_complete()`.

 private:
  friend class incoming_request;  // Starts and ends the execution, in step with the response.

  void start(queue_consumer consumer, time_point now);
  /// `run_start` is when the handler was last started or resumed.
  void complete(time_point run_start, time_point now);
  void complete_with_stream(time_point now) { complete(executing_ == 0s ? started_at_ : now, now); }
  /// Keeps `service_shared_state::running` up to date.
  void set_running(bool is_running);

  const request_head& head_;
  queue_consumer consumer_;
  time_point started_at_{}, waiting_since_{}, completed_at_{};
  duration queued_{0}, executing_{0};
  std::uint32_t open_waits_ = 0;
  bool is_running_ = false;
};

}  // namespace troupe::server
