// Chooses the thread for one actor of the worker pool. While the actor's runs are short, it borrows the
// thread of an event loop. That loop has read the actor's input or will write its output, so a pool thread
// would add a wake-up that costs as much as the run.
//
// The actor cannot notice the difference: it runs outside the loop, and a standby thread runs the loop while
// the run blocks (`net::event_loop::try_lend_thread`). Under load, runs handle more requests and become
// longer, so the actor returns to the pool and works in parallel with the loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>

#include <troupe/time.hpp>

#include "net/event_loop.hpp"
#include "net/standby.hpp"

namespace troupe::runtime {

/// Thread-safe. Must be owned by a `std::shared_ptr`.
class adaptive_executor : public std::enable_shared_from_this<adaptive_executor> {
 public:
  /// `home` lends its thread if no loop has woken the actor.
  explicit adaptive_executor(net::event_loop& home) : home_(home) {}

  /// The two ways to run the actor: on the calling thread, and later on the pool. Set both before `schedule`.
  std::function<void()> run_in_place, send_to_pool;

  /// Makes the actor run once, but never inside this call.
  void schedule() {
    if (debt_.load(std::memory_order_relaxed) > max_debt) return send_to_pool();
    auto* const loop = net::event_loop::current();
    if (loop == nullptr) return home_.post([self = shared_from_this()] { self->schedule(); });
    std::function<void()> job = [self = shared_from_this()] { self->run_in_place(); };
    if (!loop->try_lend_thread(job)) send_to_pool();
  }
  /// A long run adds its length to the actor's debt, and a short one repays some. One long run never exceeds
  /// `max_debt`, because any run can be preempted. An actor that stalls its loop again soon most likely
  /// blocks.
  void record_run(duration length) {
    constexpr auto relaxed =
        std::memory_order_relaxed;  // Two calls rarely overlap, and losing one is harmless.
    const auto debt = debt_.load(relaxed);
    const int probation = probation_.load(relaxed);
    const bool has_stalled_loop = length >= net::standby::check_interval && debt <= max_debt;
    probation_.store(has_stalled_loop ? probation_runs : std::max(probation - 1, 0), relaxed);
    if (has_stalled_loop && probation > 0) return debt_.store(debt_of_blocking, relaxed);
    const auto change = length > max_short_run ? std::min(length, max_debt) : -repayment;
    debt_.store(std::clamp(debt + change, duration::zero(), std::max(debt, 2 * max_debt)), relaxed);
  }

 private:
  /// Allows for cold caches, with which a run takes several times as long.
  static constexpr duration max_short_run = 250us;
  /// About the CPU time of passing a request to a sleeping pool thread, and its response back. So long runs
  /// delay the loop by no more than the short ones save.
  static constexpr duration repayment = 50us;
  static constexpr duration max_debt = net::standby::check_interval;
  /// With these, another thread takes over a loop at most about once in 1,000 runs.
  static constexpr int probation_runs = 1000;
  static constexpr duration debt_of_blocking = 4 * probation_runs * repayment;

  net::event_loop& home_;
  std::atomic<duration> debt_{max_debt + 16 * repayment};  // A new actor starts on the pool.
  std::atomic<int> probation_{0};                          // the runs until the last stall is forgotten
};

}  // namespace troupe::runtime
