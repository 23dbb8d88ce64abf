// `task<T>`: a coroutine that runs inside one actor's turns.
//
// It starts when it is awaited (or when the host starts a handler), runs on its actor's thread, and hands
// its result or its exception to whoever awaits it. Destroying a task destroys its frame, and with it the
// tasks that it was awaiting: when an actor dies, nothing of its handlers is left.
#pragma once

#include <exception>
#include <optional>
#include <utility>

// clang 14 ships libstdc++'s <coroutine> but does not announce the feature under C++20's name.
#if defined(__clang__) && !defined(__cpp_impl_coroutine)
#define __cpp_impl_coroutine 201902L
#endif
#include <coroutine>
#include <stdexcept>

#include <troupe/detail/wire/pool_allocator.hpp>

// A handler without co_return or co_await is an ordinary function that returns no task, which is undefined
// behaviour. Compilers only warn about it by default. This applies to the rest of the including file.
#pragma GCC diagnostic error "-Wreturn-type"

namespace troupe {

template <class T = void>
class [[nodiscard]] task;

namespace internal {

class task_promise_base : public wire::recycled {
 public:
  std::suspend_always initial_suspend() noexcept { return {}; }

  auto final_suspend() noexcept {
    struct hand_over {
      bool await_ready() noexcept { return false; }
      std::coroutine_handle<> await_suspend(std::coroutine_handle<>) noexcept {
        if (self.ended_ != nullptr) self.ended_(self.ended_argument_);
        return self.continuation_ ? self.continuation_ : std::noop_coroutine();
      }
      void await_resume() noexcept {}
      task_promise_base& self;
    };
    return hand_over{*this};
  }

  void unhandled_exception() noexcept { failure_ = std::current_exception(); }
  void continue_with(std::coroutine_handle<> next) { continuation_ = next; }
  /// `ended` is told once the body has run to its end. It must not destroy the task.
  void when_ended(void (*ended)(void*), void* argument) {
    ended_ = ended;
    ended_argument_ = argument;
  }
  std::exception_ptr failure() const { return failure_; }
  /// Returns false if the task had been started before.
  bool mark_started() { return !std::exchange(started_, true); }

 protected:
  void rethrow() const {
    if (failure_) std::rethrow_exception(failure_);
  }

 private:
  std::coroutine_handle<> continuation_;
  void (*ended_)(void*) = nullptr;
  void* ended_argument_ = nullptr;
  std::exception_ptr failure_;
  bool started_ = false;
};

template <class T>
class task_promise final : public task_promise_base {
 public:
  task<T> get_return_object();
  template <class U>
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
  task<void> get_return_object();
  void return_void() noexcept {}
  void take() { rethrow(); }
};

}  // namespace internal

template <class T>
class [[nodiscard]] task {
 public:
  using promise_type = internal::task_promise<T>;

  task() = default;
  explicit task(std::coroutine_handle<promise_type> frame) : frame_(frame) {}
  task(task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  task& operator=(task&& other) noexcept {
    std::swap(frame_, other.frame_);
    return *this;
  }
  ~task() {
    if (frame_) frame_.destroy();
  }

  /// Throws std::logic_error if the task is empty, was moved from, or was started before.
  auto operator co_await() && {
    struct awaiter {
      bool await_ready() const noexcept { return false; }
      /// Not by handing over to it: unoptimised, g++ would leave something on the stack for each that ends at
      /// once, and a loop of them would use it up.
      bool await_suspend(std::coroutine_handle<> caller) noexcept {
        frame.resume();
        if (frame.done()) return false;
        frame.promise().continue_with(caller);
        return true;
      }
      T await_resume() { return frame.promise().take(); }
      std::coroutine_handle<promise_type> frame;
    };
    claim();
    return awaiter{frame_};
  }

  // For the host of handlers: nobody awaits a handler. Throws as `co_await` does.
  void start(void (*ended)(void*) = nullptr, void* argument = nullptr) {
    claim();
    frame_.promise().when_ended(ended, argument);
    frame_.resume();
  }
  bool done() const { return !frame_ || frame_.done(); }
  std::exception_ptr failure() const { return frame_ ? frame_.promise().failure() : nullptr; }

 private:
  void claim() {
    if (!frame_)
      throw std::logic_error(
          "cannot run a task that is empty or was moved from; a handler must use co_return");
    if (!frame_.promise().mark_started()) throw std::logic_error("a task was awaited twice; await it once");
  }

  std::coroutine_handle<promise_type> frame_;
};

namespace internal {

template <class T>
task<T> task_promise<T>::get_return_object() {
  return task<T>(std::coroutine_handle<task_promise>::from_promise(*this));
}

inline task<void> task_promise<void>::get_return_object() {
  return task<void>(std::coroutine_handle<task_promise>::from_promise(*this));
}

}  // namespace internal

}  // namespace troupe
