// The executor of a service on the worker pool. If an event loop wakes the service and its recent turns were
// short, it runs on that loop's thread, because waking a pool thread would cost more than the turn.
//
// The service cannot tell the difference: it runs outside the loop, and the loop moves to another thread if
// the turn blocks (`net::event_loop::try_lend_thread`). Under load, turns handle more requests and become
// longer, so the service returns to the pool and runs in parallel with the loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <utility>

#include <troupe/time.hpp>

#include "base/os/executor.hpp"
#include "base/os/standby.hpp"
#include "net/event_loop.hpp"

namespace troupe::runtime {

class adaptive_executor final : public os::executor {
 public:
  /// `pool` must outlive this object.
  explicit adaptive_executor(os::executor& pool) : pool_(pool) {}

  void post(std::function<void()> job) override {
    auto* const loop = net::event_loop::current();
    const bool is_short = turns_to_wait_.load(std::memory_order_relaxed) == 0;
    if (loop == nullptr || !is_short || !loop->try_lend_thread(job)) pool_.post(std::move(job));
  }
  /// Only the actor may call this. After a long turn that may have held up a loop, the service waits for one
  /// short turn for each microsecond. A handler that blocks now and then thus costs the loop at most a
  /// microsecond for each turn.
  void record_turn(duration length) {
    const int before = turns_to_wait_.load(std::memory_order_relaxed);
    if (length <= max_short_turn) {
      if (before > 0) turns_to_wait_.store(before - 1, std::memory_order_relaxed);
      return;
    }
    const auto penalty = static_cast<int>(std::min<duration>(length, 2 * os::standby::check_interval) / 1us);
    turns_to_wait_.store(before == 0 ? penalty : std::max(before, min_short_turns),
                         std::memory_order_relaxed);
  }
  /// Forgets the turns of an actor that has exited.
  void reset() { turns_to_wait_.store(min_short_turns, std::memory_order_relaxed); }

 private:
  /// About four times the CPU time of passing a request to a pool thread and its response back.
  static constexpr duration max_short_turn = 50us;
  /// A new service, and one whose turns are often long, stays on the pool.
  static constexpr int min_short_turns = 16;

  os::executor& pool_;
  std::atomic<int> turns_to_wait_{min_short_turns};  // the short turns that must precede the next loan
};

}  // namespace troupe::runtime
