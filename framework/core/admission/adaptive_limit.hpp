// An adaptive concurrency limit for one method. It protects a queue that Troupe cannot see, such as a
// database's, by moving the backlog into the `request_queue`.
//
// The limit is off until most handlers time out, because only then does a hidden queue differ from a slow
// dependency. While it is on:
//
//   handlers in flight <= 2 + the handlers that finished in time within the last window
//
// By Little's law, handlers then take about one window, which is a quarter of their timeout. A dependency may
// be slower than that without having a queue. After five rounds, the window therefore grows until the latency
// grows with it, and then starts again.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::admission {

/// Does no I/O, and is not thread-safe.
class adaptive_limit {
 public:
  bool is_on(time_point now) const { return now < on_until_; }
  bool may_start(time_point now) const {
    return !is_on(now) || are_all_overdue(now) || in_flight_ - overdue_ < limit(now);
  }
  std::uint32_t in_flight() const { return in_flight_; }
  void on_start(time_point now);
  /// Records the `latency` of a handler that has finished in time or has timed out. `on_finish` must follow.
  void record(duration latency, duration timeout, bool has_timed_out, time_point now);
  void on_finish(time_point started) { --in_flight_, overdue_ -= overdue_ > 0 && started < overdue_before_; }

  /// Returns true if over a tenth of the handlers have timed out in each of the last five rounds. A round
  /// lasts for at least one timeout and ten handlers.
  bool do_timeouts_persist() const { return bad_rounds_ >= 5; }

 private:
  static constexpr double min_window = .25;
  /// The limit ends this many timeouts after it was last reached.
  static constexpr int lifetime = 10;
  /// The number of handlers that a decision needs.
  static constexpr std::uint32_t sample_size = 10;

  bool do_most_time_out() const { return timeout_share_ > .8; }
  bool are_all_overdue(time_point now) const { return now - last_start_ > timeout_; }
  bool shows_hidden_queue() const;
  double limit(time_point now) const;
  double recent_successes(time_point now) const;
  void end_round(time_point now);
  void adapt_window(double latency);
  void reset_window() { window_ = min_window, held_rounds_ = 0; }

  std::uint32_t in_flight_ = 0;
  /// Handlers that hang beyond their deadline do not count, or they would block a recovered dependency.
  std::uint32_t overdue_ = 0;
  time_point overdue_before_{}, last_start_{};
  std::optional<double> baseline_in_flight_;  // while handlers were fast
  double timeout_share_ = 0;                  // a moving average
  duration timeout_{1};                       // the longest of the recent handlers
  time_point on_until_{};
  double successes_ = 0;  // a decaying count, as of `counted_at_`
  time_point counted_at_{};

  // The window and the latencies are fractions of the timeout.
  double window_ = min_window;
  std::uint32_t held_rounds_ = 0;  // the rounds before the window grows
  double held_latency_ = 0;        // the mean of those rounds
  struct round {
    time_point began{};
    std::uint32_t handlers = 0, timeouts = 0;
    /// A very fast success, such as a cache hit, may have avoided the hidden queue.
    bool has_slow_success = false;
    double total_latency = 0;
  } round_;
  // The number of rounds in a row...
  std::uint32_t bad_rounds_ = 0;     // with over 10% timeouts
  std::uint32_t failed_rounds_ = 0;  // among those, without a slow success
  std::uint32_t futile_rounds_ = 0;  // under the limit, with 30 to 80% timeouts
};

}  // namespace troupe::admission
