// Makes a loop of promises yield to the event loop's poller at regular intervals.
//
// KJ polls only when no promise is ready. So a loop whose steps complete at once, such as reads from a busy
// socket or from a queue of items, would otherwise starve all other connections and all timers.
#pragma once

#include <kj/async.h>
#include <kj/timer.h>

namespace troupe::gateway {

/// For the gateway's thread only.
class turn_limit {
 public:
  explicit turn_limit(kj::Timer& timer) : timer_(timer) {}

  /// Counts a step. If it returns true, the loop must wait for `next_turn`.
  bool count_step() { return ++steps_ % steps_per_turn == 0; }
  /// Timers fire after the event loop has polled.
  kj::Promise<void> next_turn() { return timer_.afterDelay(0 * kj::SECONDS); }
  /// Counts a step. The result resolves after `step`, and in the next turn if this turn is over.
  kj::Promise<void> after(kj::Promise<void> step) {
    if (!count_step()) return step;
    return step.then([this] { return next_turn(); });
  }

 private:
  static constexpr unsigned steps_per_turn = 32;

  kj::Timer& timer_;
  unsigned steps_ = 0;
};

}  // namespace troupe::gateway
