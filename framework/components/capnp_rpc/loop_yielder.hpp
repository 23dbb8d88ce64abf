// Cooperative yielding for a loop of promises. After a fixed number of steps, the loop yields, so that the
// event loop can poll for I/O.
//
// KJ polls only when no promise is ready. A loop whose steps complete immediately, such as reads from a busy
// socket or from a queue of items, would otherwise starve all other connections and all timers.
#pragma once

#include <kj/async.h>
#include <kj/timer.h>

namespace troupe::gateway {

/// Makes a loop of promises yield periodically, so that the event loop can poll for I/O. Must be used only on
/// the KJ thread.
class loop_yielder {
 public:
  explicit loop_yielder(kj::Timer& timer) : timer_(timer) {}

  /// Counts one iteration of the caller's loop, and returns a promise that resolves after `step`. On every
  /// `steps_per_yield`-th call, the promise also waits until the event loop has polled for I/O.
  kj::Promise<void> after(kj::Promise<void> step) {
    if (++steps_ % steps_per_yield != 0) return step;
    // A zero delay is enough, because timers fire after polling.
    return step.then([this] { return timer_.afterDelay(0 * kj::SECONDS); });
  }

 private:
  static constexpr unsigned steps_per_yield = 32;

  kj::Timer& timer_;
  unsigned steps_ = 0;
};

}  // namespace troupe::gateway
