// `task<T>` is the coroutine type of handlers and of the functions that they await.
//
//   troupe::task<std::int64_t> price_of(troupe::context& ctx, std::string item) {
//     const auto price = co_await prices_.get(ctx, item);
//     co_return price.cents;
//   }
//
// A task is lazy: it starts when it is awaited, runs on the awaiting actor, and passes its result or
// exception to the awaiter. Destroying a task destroys its coroutine frame and all tasks that it is awaiting,
// so no handler outlives its actor. framework/docs/guides/coroutines.md explains which waits a cancellation
// ends.
#pragma once

#include <concepts>
#include <coroutine>
#include <exception>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <type_traits>
#include <utility>

#include <troupe/detail/pool_allocator.hpp>

#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
#error "GCC 12 miscompiles coroutines. Use GCC 13 or Clang 19; on Debian 12, run: sudo apt install clang-19"
#endif
// CMake tests the compiler and defines this macro. Other build systems run no test, and every known GCC
// fails it.
#if defined(__GNUC__) && !defined(__clang__) && !defined(TROUPE_ALLOW_MISCOMPILED_CO_AWAIT)
#error "GCC miscompiles a conditional co_await. Use Clang 19, or pass -DTROUPE_ALLOW_MISCOMPILED_CO_AWAIT"
#endif

// Two mistakes are compile errors, also in the rest of any file that includes this header. A handler without
// `co_return` or `co_await` is not a coroutine and never returns its task, which is undefined behavior. A
// task or call whose result is ignored never starts.
#pragma GCC diagnostic error "-Wreturn-type"
#pragma GCC diagnostic error "-Wunused-result"
#if defined(__clang__) && __clang_major__ > 19  // Later versions report an ignored task under this name.
#pragma clang diagnostic error "-Wunused-value"
#endif

namespace troupe {

class context;

template <class T = void>
class [[nodiscard("a task does not start until you co_await it")]] task;

namespace detail {

/// Records whose handler this thread is running. Only that context may be used. `running` may be null.
class handler_scope {
 public:
  explicit handler_scope(const context* running) : previous_(std::exchange(current, running)) {}
  handler_scope(const handler_scope&) = delete;
  ~handler_scope() { current = previous_; }

  static constinit thread_local const context* current;

 private:
  const context* previous_;
};

/// Makes the running handler fail, because `work`, such as "a task", is being destroyed and has never
/// started. Does nothing outside a handler, in a `discard_scope`, or while an exception is propagating.
void report_dropped_work(std::string_view work) noexcept;

/// The scope in which work that has not started is destroyed on purpose.
class discard_scope {
 public:
  discard_scope() noexcept;
  discard_scope(const discard_scope&) = delete;
  ~discard_scope();

  static bool is_open();
};

/// True for a value that holds the outcome of an operation, whose failure must not go unnoticed.
template <class T>
inline constexpr bool holds_outcomes = false;

class abandon_scope;

/// What a task inherits from the coroutine that awaits it. Each member may be null.
struct task_environment {
  const context* owner = nullptr;         // of the handler or hook that the task is part of
  const context* cancellation = nullptr;  // whose cancellation interrupts the task's waits
  abandon_scope* scope = nullptr;         // the innermost one around the task
};

class task_promise_base : public pool_allocated {
 public:
  std::suspend_always initial_suspend() noexcept { return {}; }

  auto final_suspend() noexcept {
    struct final_awaiter {
      bool await_ready() noexcept { return false; }
      std::coroutine_handle<> await_suspend(std::coroutine_handle<>) noexcept {
        if (self.on_done_ != nullptr) self.on_done_(self.on_done_argument_);
        return self.continuation_ ? self.continuation_ : std::noop_coroutine();
      }
      void await_resume() noexcept {}
      task_promise_base& self;
    };
    return final_awaiter{*this};
  }

  void unhandled_exception() noexcept { failure_ = std::current_exception(); }
  void set_continuation(std::coroutine_handle<> continuation) { continuation_ = continuation; }
  /// Arranges for `on_done(argument)` to be called when the coroutine finishes. `on_done` must not destroy
  /// the task.
  void set_on_done(void (*on_done)(void*), void* argument) {
    on_done_ = on_done;
    on_done_argument_ = argument;
  }
  task_environment& environment() { return environment_; }
  std::exception_ptr failure() const { return failure_; }
  /// Destroys `frame`, which this promise belongs to. Only a task that has succeeded can have forgotten work.
  void destroy(std::coroutine_handle<> frame) const {
    frame.done() && !failure_ ? frame.destroy() : destroy_unfinished(frame);
  }
  /// Marks the task as started. Returns false if it had already been started.
  bool mark_started() { return !std::exchange(started_, true); }

 protected:
  void rethrow() const {
    if (failure_) std::rethrow_exception(failure_);
  }

 private:
  void destroy_unfinished(std::coroutine_handle<> frame) const;

  std::coroutine_handle<> continuation_;
  void (*on_done_)(void*) = nullptr;
  void* on_done_argument_ = nullptr;
  task_environment environment_;
  std::exception_ptr failure_;
  bool started_ = false;
};

/// The parameter type of an `await_suspend` that needs to know what may cancel the awaiting coroutine.
struct awaiting_coroutine : task_environment {
  template <class Promise>
  awaiting_coroutine(std::coroutine_handle<Promise> frame) : handle(frame) {
    if constexpr (std::derived_from<Promise, task_promise_base>)
      static_cast<task_environment&>(*this) = frame.promise().environment();
  }

  awaiting_coroutine() = default;

  void resume() const {
    const handler_scope running(owner);
    handle.resume();
  }

  std::coroutine_handle<> handle;
};

/// Awaiting this yields the environment of the current task, which the task may change. It does not suspend.
struct this_task {
  bool await_ready() const noexcept { return false; }
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> frame) noexcept {
    environment = &frame.promise().environment();
    return false;
  }
  task_environment& await_resume() const noexcept { return *environment; }

  task_environment* environment = nullptr;
};

/// Awaiting this keeps a cancellation from interrupting the rest of the current task.
struct detach_from_cancellation : this_task {
  void await_resume() const noexcept { environment->cancellation = nullptr; }
};

struct task_access;

template <class T>
class task_promise final : public task_promise_base {
 public:
  [[gnu::always_inline]] inline task<T> get_return_object();
  template <std::convertible_to<T> U = T>
  void return_value(U&& value) {
    value_.emplace(std::forward<U>(value));
  }
  T take() {
    rethrow();
    if (!value_) throw std::logic_error("a task ended without a value; add the missing co_return");
    return std::move(*value_);
  }

 private:
  std::optional<T> value_;
};

template <>
class task_promise<void> final : public task_promise_base {
 public:
  [[gnu::always_inline]] inline task<void> get_return_object();
  void return_void() noexcept {}
  void take() { rethrow(); }
};

}  // namespace detail

/// A move-only coroutine that produces a `T`. It can be awaited once. A handler that destroys a task without
/// having started it fails; see `discard`.
template <class T>
class [[nodiscard("a task does not start until you co_await it")]] task {
 public:
  using promise_type = detail::task_promise<T>;

  task() = default;
  explicit task(std::coroutine_handle<promise_type> frame) : frame_(frame) {}
  task(task && other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  task& operator=(task&& other) noexcept {
    std::swap(frame_, other.frame_);
    return *this;
  }
  ~task() {
    if (frame_) frame_.promise().destroy(frame_);
  }

  /// Runs the task and yields its result. Throws `std::logic_error` if the task is empty, was moved from, or
  /// was already started.
  auto operator co_await()&& {
    struct awaiter {
      bool await_ready() const noexcept { return false; }
      /// Calls `resume` instead of using symmetric transfer. Without optimization, g++ does not make the
      /// transfer a tail call, so a loop over tasks that complete synchronously would overflow the stack.
      bool await_suspend(detail::awaiting_coroutine caller) noexcept {
        const auto frame = owned.frame_;
        frame.promise().environment() = caller;
        frame.resume();
        if (frame.done()) return false;
        frame.promise().set_continuation(caller.handle);
        return true;
      }
      T await_resume() requires(!detail::holds_outcomes<T>) { return owned.frame_.promise().take(); }
      [[nodiscard("the outcomes may be failures")]] T await_resume() requires(detail::holds_outcomes<T>) {
        return owned.frame_.promise().take();
      }

      explicit awaiter(task&& awaited) : owned(std::move(awaited)) {}
      task owned;  // destroyed with the awaiting coroutine, so that it cannot resume a destroyed one
    };
    claim();
    return awaiter(std::move(*this));
  }

  // Starts the task without awaiting it, which is how the framework runs handlers. `on_done(argument)` is
  // called when the task finishes. Cancelling `cancellation`, which must outlive the task, interrupts the
  // task's waits. Throws as `co_await` does.
  void start(void (*on_done)(void*) = nullptr, void* argument = nullptr,
             const context* cancellation = nullptr) {
    start_in({cancellation, cancellation}, on_done, argument);
  }
  // Like `start`, for a task that is part of another one.
  void start_in(const detail::task_environment& environment, void (*on_done)(void*) = nullptr,
                void* argument = nullptr) {
    claim();
    frame_.promise().set_on_done(on_done, argument);
    frame_.promise().environment() = environment;
    detail::awaiting_coroutine(frame_).resume();
  }
  /// Returns true if the task has finished or is empty.
  bool done() const { return !frame_ || frame_.done(); }
  /// Returns the exception that ended the task, or null if there was none.
  std::exception_ptr failure() const { return frame_ ? frame_.promise().failure() : nullptr; }

 private:
  friend struct detail::task_access;

  void claim() {
    if (!frame_)
      throw std::logic_error(
          "a task was awaited twice, was moved from or is empty; await it once, and use co_return in a "
          "handler");
    if (!frame_.promise().mark_started()) throw std::logic_error("a task was awaited twice; await it once");
  }

  std::coroutine_handle<promise_type> frame_;
};

/// Destroys a task, a call or a container of them that you have decided not to start. A handler that destroys
/// one in any other way fails with INTERNAL, because that is usually a missing `co_await`.
template <class Work>
requires(!std::is_lvalue_reference_v<Work>) void discard(Work&& work) {
  const detail::discard_scope scope;
  [[maybe_unused]] const Work discarded = std::forward<Work>(work);
}

namespace detail {

/// Lets a `task_group` run tasks and read their results.
struct task_access {
  template <class T>
  static auto frame(task<T>& owner) {
    return owner.frame_;
  }
  /// Marks the task as started and returns its frame. Throws as `co_await` does.
  template <class T>
  static auto claim(task<T>& owner) {
    owner.claim();
    return owner.frame_;
  }
};

template <class T>
task<T> task_promise<T>::get_return_object() {
  return task<T>(std::coroutine_handle<task_promise>::from_promise(*this));
}

inline task<void> task_promise<void>::get_return_object() {
  return task<void>(std::coroutine_handle<task_promise>::from_promise(*this));
}

}  // namespace detail

}  // namespace troupe
