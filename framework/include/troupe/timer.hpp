// Waiting and periodic work: `sleep`, the timers that `context::every` and `context::after` start, and the
// jobs of `host_singleton_job`.
//
//   co_await troupe::sleep(20ms);
//   refresh_ = ctx.every(30s, [this](troupe::context& run) { return reload(run); }, {.name = "reload"});
//   refresh_.cancel();
//
// See framework/docs/guides/background-work.md and framework/docs/guides/singleton-job.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

namespace troupe {

namespace detail {

class [[nodiscard("nothing waits until you co_await this")]] sleep_awaiter : public lazy_resumable {
 public:
  explicit sleep_awaiter(duration delay) : delay_(delay) {}
  sleep_awaiter(sleep_awaiter &&) noexcept = default;
  ~sleep_awaiter();

  bool await_ready() const noexcept { return false; }
  void await_suspend(awaiting_coroutine waiter);
  void await_resume() const { throw_if_interrupted(); }

 private:
  duration delay_;
  std::shared_ptr<runtime::run_queue> queue_;   // null until the coroutine suspends
  std::pair<time_point, std::uint64_t> timer_;  // a `timer_table::id`
  std::shared_ptr<void> last_resort_;           // see `give_up_if_overdue`
};

}  // namespace detail

/// Returns an awaitable that completes after `delay`, with a resolution of 1 ms. Other handlers of the
/// service run in the meantime. A virtual actor, however, starts no other handler for the same key. In a
/// simulation, the delay passes in virtual time.
///
/// In a `readOnly` handler, a long poll or a background task, awaiting it throws `operation_cancelled` after
/// a cancellation. Any other handler sleeps on, for up to a minute after its deadline. Throws
/// `std::logic_error` outside a service.
inline detail::sleep_awaiter sleep(saturated_duration delay) { return detail::sleep_awaiter(delay); }

struct background_state;

/// Work that runs outside of any request, with a context of its own. The function object lives until its task
/// has finished, so a coroutine lambda may use its captures.
using task_function = std::function<task<>(context&)>;

struct timer_options {
  /// Identifies the timer in log lines.
  std::string name;
  /// The time until the first run. The default is one period.
  std::optional<saturated_duration> first_delay;
  /// The time limit of one run, which is also the deadline of its context. The default is the period, but at
  /// least 10 s.
  std::optional<saturated_duration> timeout;
};

/// A copyable handle to a timer. Destroying it does not cancel the timer. Not thread-safe: use it only in the
/// service instance that started the timer.
class timer_handle {
 public:
  timer_handle() = default;

  /// Prevents further runs, and cancels the context of a run in progress. Does nothing if the handle is empty
  /// or the timer has ended.
  void cancel() const;

 private:
  friend class context;
  explicit timer_handle(std::weak_ptr<background_state> state) : state_(std::move(state)) {}

  std::weak_ptr<background_state> state_;
};

}  // namespace troupe
