// The options and the handle of a timer, which `context::every` and `context::after` start.
//
//   refresh_ = ctx.every(30s, [this](troupe::context& run) { return reload(run); }, {.name = "reload"});
//   refresh_.cancel();
//
// See framework/docs/guides/background-work.md.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/time.hpp>
#include <troupe/task.hpp>

namespace troupe {

struct background_state;

/// Work that runs outside of any request, with a context of its own. The function object lives until its task
/// has finished, so a coroutine lambda may use its captures.
using task_function = std::function<task<>(context&)>;

struct timer_options {
  /// Identifies the timer in log lines.
  std::string name;
  /// The time until the first run. The default is one period.
  std::optional<duration> first_delay;
  /// The time limit of one run, which is also the deadline of its context. The default is the period, but at
  /// least 10 s.
  std::optional<duration> timeout;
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
