// State shared between a suspended handler and the callback that will resume it, such as a timer or a
// response from another thread.
//
// The callback may run after the coroutine was destroyed, because its actor can stop at any time and
// `with_timeout` destroys the task that it gives up on. The awaiter, which lives in the coroutine frame,
// therefore marks the shared state as abandoned in its destructor. Only the handler's actor accesses the
// state, so no lock is needed.
//
// All awaiters can be moved until they are awaited, so that they can be passed to `with_timeout`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <stdexcept>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/application_error.hpp>
#include <troupe/task.hpp>

namespace troupe::runtime {
class run_queue;
}

namespace troupe::detail {

/// Returns the queue of the actor that is running on this thread. Throws a `std::logic_error` that names
/// `operation` if no actor is.
const std::shared_ptr<runtime::run_queue>& current_queue(const char* operation);
bool is_current_queue(const runtime::run_queue& queue);
/// Queues `continuation` to run on the actor of `queue`, or drops it if the actor has exited. Thread-safe.
void post_to(runtime::run_queue& queue, std::function<void()> continuation);

/// One suspension of a coroutine. It ends when the awaited operation completes or is interrupted.
class suspension {
 public:
  /// Returns true while the handler is waiting to be resumed.
  bool is_suspended() const { return static_cast<bool>(handler_.handle); }
  void suspend(awaiting_coroutine handler) { handler_ = handler; }
  /// Resumes the handler. Does nothing if the handler is not suspended.
  void resume() {
    if (is_suspended()) std::exchange(handler_, {}).resume();
  }
  /// Like `resume`, but makes `throw_if_interrupted` throw.
  void interrupt() {
    if (!is_suspended()) return;
    interrupted_ = true;
    resume();
  }
  void throw_if_interrupted() const {
    if (interrupted_) throw operation_cancelled();
  }

 protected:
  awaiting_coroutine handler_;

 private:
  bool interrupted_ = false;
};

/// Interrupts `wait` on the current actor if `ctx` is cancelled, now or later.
void interrupt_on_cancellation(const context& ctx, std::weak_ptr<suspension> wait);

/// Suspends `waiter` until `wait` is resumed or the waiter's context is cancelled. The awaiter's
/// `await_resume` must call `throw_if_interrupted`.
template <class Suspension>
void suspend_interruptibly(const std::shared_ptr<Suspension>& wait, awaiting_coroutine waiter) {
  wait->suspend(waiter);
  if (waiter.cancellation != nullptr) interrupt_on_cancellation(*waiter.cancellation, wait);
}

/// A suspension that yields a value.
template <class Value>
class await_state : public suspension {
 public:
  explicit await_state(Value initial_value) : value(std::move(initial_value)) {}

  /// Returns false once the awaiter has been destroyed. `value` must not be used after that.
  bool is_awaited() const { return !abandoned_; }
  void abandon() {
    abandoned_ = true;
    handler_ = {};
    // Release the value to break a reference cycle. If the value is a `response`, it owns a call whose
    // completion callback owns this object.
    [[maybe_unused]] const auto released = std::move(value);
  }

  Value value;  // the result of the `co_await`

 private:
  bool abandoned_ = false;
};

/// Base class for awaiters that share state with the callback that resumes them. The constructor allocates
/// that state. The destructor marks it as abandoned, so that a late callback does not resume a destroyed
/// coroutine.
template <class Value = std::monostate>
class resumable {
 public:
  explicit resumable(Value initial_value = {})
      : await_state_(std::make_shared<await_state<Value>>(std::move(initial_value))) {}
  resumable(resumable&&) noexcept = default;
  ~resumable() {
    if (await_state_) await_state_->abandon();
  }

 protected:
  std::shared_ptr<await_state<Value>> await_state_;
};

/// Base class for awaiters that usually complete without suspending. Allocates the shared state only if the
/// handler suspends.
class lazy_resumable {
 public:
  lazy_resumable() = default;
  lazy_resumable(lazy_resumable&&) noexcept = default;
  ~lazy_resumable() {
    if (await_state_) await_state_->abandon();
  }

 protected:
  /// Returns a callback that resumes `waiter`. The callback must run on the waiter's actor. If the waiter's
  /// context is cancelled first, the waiter resumes early and `throw_if_interrupted` throws.
  std::function<void()> suspend(awaiting_coroutine waiter);
  /// REQUIRES: `suspend` has been called.
  void interrupt() const;
  void throw_if_interrupted() const {
    if (await_state_) await_state_->throw_if_interrupted();
  }

 private:
  std::shared_ptr<await_state<std::monostate>> await_state_;
};

/// The scope in which a task is abandoned. A job that the task has started on another thread keeps running,
/// so the task's locks pass to that job. The task destroys its wait for the job before its earlier locks.
class abandonment {
 public:
  abandonment();
  abandonment(const abandonment&) = delete;
  ~abandonment();

  /// A local variable of the task that waits for a job. The job must own a copy of `inherited`.
  struct job_link {
    ~job_link();
    const std::shared_ptr<std::shared_ptr<void>> inherited = std::make_shared<std::shared_ptr<void>>();
  };

  /// Releases `permit` now, unless a job inherits it.
  static void release(std::shared_ptr<const void> permit);

 private:
  abandonment* const outer_;
  std::shared_ptr<std::vector<std::shared_ptr<const void>>> permits_;  // null until a job is abandoned
};

/// Tracks the `uninterruptible` sections in a task that may be abandoned, so that it is destroyed only
/// outside of them. Scopes nest like their tasks, and each must outlive its task.
class abandon_scope {
 public:
  /// Returns `environment` with this scope as its innermost one.
  task_environment nest_in(task_environment environment) {
    outer_ = std::exchange(environment.scope, this);
    return environment;
  }
  /// Returns true while the task must not be destroyed.
  bool has_open_section() const { return open_sections_ > 0; }
  /// Calls `on_closed` once the open sections have ended. The task then enters no other one, but runs on
  /// until it next suspends.
  void close(std::function<void()> on_closed) { on_closed_ = std::move(on_closed); }

  /// Makes a closed task stop right at the end of its last section, because its result would be discarded.
  bool stops_after_sections = false;
  /// If the task runs beside others, `abandon(member)` destroys it.
  void (*abandon)(void* member) = nullptr;
  void* member = nullptr;

 private:
  friend class uninterruptible_section;

  abandon_scope* outer_ = nullptr;
  std::uint32_t open_sections_ = 0;
  bool is_section_ = false;
  std::function<void()> on_closed_;
};

/// Waits until no scope of `scopes` has an open section. Calls `on_closed` with the index of each scope as
/// soon as its task may be destroyed. A cancellation does not end the wait.
task<> close_scopes(std::vector<abandon_scope*> scopes, std::function<void(std::size_t)> on_closed = {});

/// Makes part of a task an `uninterruptible` section, from `enter` until `leave` or the destructor. If either
/// function returns false, the task is only waiting to be abandoned, and must await `withdraw`.
class uninterruptible_section {
 public:
  uninterruptible_section() = default;
  uninterruptible_section(const uninterruptible_section&) = delete;
  ~uninterruptible_section();

  bool enter(task_environment& environment);
  /// Logs `failure`, the exception of the section, if the task will not go on to receive it.
  bool leave(const std::exception_ptr& failure);
  /// Never finishes.
  static task<> withdraw();

 private:
  abandon_scope own_;
  task_environment* environment_ = nullptr;  // of the task, while it is in the section
};

/// Throws std::logic_error because two coroutines use one end of a stream at the same time.
[[noreturn]] inline void throw_concurrent_use() {
  throw std::logic_error("two tasks use one stream at the same time; await each next() or send() in turn");
}

/// A guard that lets at most one coroutine wait on a stream. A stream stores only one waiter, so a second
/// waiter would overwrite the first, which would then never be resumed.
class exclusive_wait {
 public:
  exclusive_wait() = default;
  exclusive_wait(exclusive_wait&& other) noexcept : flag_(std::exchange(other.flag_, nullptr)) {}
  ~exclusive_wait() { end(); }

  /// Sets the stream's `is_awaited` flag, which must outlive this object. Throws `std::logic_error` if the
  /// flag is already set.
  void begin(bool& is_awaited) {
    if (std::exchange(is_awaited, true)) throw_concurrent_use();
    flag_ = &is_awaited;
  }
  void end() {
    if (flag_ != nullptr) *std::exchange(flag_, nullptr) = false;
  }

 private:
  bool* flag_ = nullptr;
};

}  // namespace troupe::detail
