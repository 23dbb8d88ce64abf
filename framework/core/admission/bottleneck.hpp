// A concurrency limit for the requests that will wait at one lock, semaphore or thread pool.
//
// A handler that may write is never shed at such a wait, so the backlog must stay in the `request_queue`,
// where a rejection means "not executed". The limit turns on when a wait exceeds the target, a tenth of the
// timeout.
//
// *Which requests?* The lock is unknown before the handler runs, and may belong to one key. The limit applies
// to the requests that have all features that most recent waiters had, such as that key. If the waiters have
// nothing in common, it applies to the whole method.
//
// *How many?* If n handlers were in flight, and one of them waited for w and worked for a, Little's law
// says that
//
//   limit = n * (a + target) / (a + w)
//
// keeps the lock busy with waits of about the target. A burst would start before any wait can be measured, so
// until then the number of waiters is limited instead.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/time.hpp>

namespace troupe::admission {

/// Hashes of the values in a request, such as its parameters. They are sorted and distinct.
using request_features = std::span<const std::uint64_t>;

/// Does no I/O, and is not thread-safe.
class bottleneck {
 public:
  /// One handler that counts toward the limit.
  struct visit {
    std::uint32_t rank = 0;     // the handlers in flight when it last began to wait, including itself
    std::uint32_t working = 0;  // those of them that were not waiting; a lower limit would leave permits idle
    std::uint32_t open_waits = 0;
    duration waited{0};
  };

  /// `timeout` is that of the requests.
  explicit bottleneck(duration timeout) : timeout_(timeout) {}

  bool is_on() const { return is_on_; }
  bool is_idle() const { return in_flight_ == 0; }
  bool applies_to(request_features features) const;
  bool may_start() const { return has_limit() ? in_flight_ + 1 <= limit_ : waiting_ < max_waiting_; }
  /// Turns the limit off if it has not been needed for a while. It `is_holding_back` requests now.
  void review(bool is_holding_back, time_point now);

  /// Counts a handler until `leave`.
  void enter() { ++in_flight_; }
  /// `running` is the number of the method's handlers in flight, including those that never wait here.
  void begin_wait(visit& visitor, request_features features, std::uint32_t running, time_point now);
  void end_wait(visit& visitor, duration waited, std::uint32_t running, time_point now);
  /// `latency` is the handler's whole time. It may leave with open waits, because it has opened a stream.
  void leave(const visit& visitor, duration latency);

 private:
  struct feature_share {
    std::uint64_t feature;
    float share;  // among the recent waiters
  };

  /// The bounds of `max_waiting_`.
  static constexpr std::uint32_t min_burst = 4, max_burst = 32;

  bool has_limit() const { return limit_ > 0; }
  duration target() const;
  void on_long_wait(std::uint32_t running, time_point now);
  void learn(request_features features);

  duration timeout_;
  bool is_on_ = false;
  double limit_ = 0;  // 0 until a wait is too long, and then at least 1
  std::uint32_t in_flight_ = 0, waiting_ = 0;
  std::uint32_t max_waiting_ = min_burst;  // grows with each short wait
  time_point last_progress_{}, last_needed_{};
  std::vector<feature_share> shares_;
  std::vector<std::uint64_t> common_features_;  // sorted
  std::uint32_t samples_ = 0;                   // in `shares_`
};

}  // namespace troupe::admission
