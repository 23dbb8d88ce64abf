// An adaptive concurrency limit for a server whose queue Troupe cannot see.
//
// An overloaded thread pool queues calls until they all time out. This limit moves that backlog into the
// replica's own queue, which sheds load. There is no limit unless latency shows a queue that threatens the
// deadlines:
//
// - Only the fastest of ten calls counts. A standing queue delays every call, but a slow method does not.
// - A limit begins if that latency has doubled, takes a sixth of the timeout, and has risen with the number
// of calls in flight.
// - By Little's law, the limit is then the number in flight that gives a latency of 1.5 times the base, or an
// eighth of the timeout.
// - If a lower limit does not lower the latency, the server is slow and has no queue, so the limit rises
// again.
// - The limit ends when the calls no longer reach it.
//
// Sources: Nichols and Jacobson, "Controlling Queue Delay" (2012); Envoy's adaptive concurrency filter.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::attach {

/// Not thread-safe.
class adaptive_limit {
 public:
  struct ticket {
    std::uint32_t in_flight = 0;   // including this call
    std::uint64_t generation = 0;  // the number of earlier changes of the limit
  };

  ticket on_start() { return {++in_flight_, generation_}; }
  /// `latency` is the call's time in the server, or empty if the call did not succeed.
  void on_finish(ticket call, std::optional<duration> latency, duration timeout);
  /// Returns the number of calls that may be in flight, or 0 for no limit.
  std::uint32_t limit() const { return limit_; }

 private:
  /// The times are in seconds.
  struct sample {
    double in_flight = 0;
    double latency = 0;
    double timeout = 0;

    double throughput() const { return in_flight / latency; }
  };

  void end_window(double next_limit);
  double target_latency(const sample& fastest) const;
  /// These return the next limit.
  double recover() const;  // for a window without a successful call
  double watch(const sample& fastest);
  double adjust(const sample& fastest);

  std::uint32_t in_flight_ = 0;
  std::uint32_t limit_ = 0;
  std::uint64_t generation_ = 0;
  std::uint32_t window_size_ = 0;
  std::uint32_t calls_below_limit_ = 0;  // in a row
  std::optional<sample> fastest_;        // of the current window
  std::optional<sample> base_;           // the latest window that showed no queue
  std::optional<sample> before_cut_;     // set while the limit is being lowered
};

}  // namespace troupe::attach
