// Runs several tasks concurrently on one actor. It is the basis of `when_all`, `when_any` and `with_timeout`.
#pragma once

#include <cstddef>
#include <ranges>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/task.hpp>

namespace troupe::internal {

template <class T>
concept has_co_await_operator = requires(T&& awaitable) {
  std::forward<T>(awaitable).operator co_await();
};

/// Anything that a task can `co_await`.
template <class T>
concept awaitable = has_co_await_operator<T> || requires(T& awaiter) {
  awaiter.await_resume();
};

template <class T>
auto result_of_awaiting() {
  if constexpr (has_co_await_operator<T>)
    return result_of_awaiting<decltype(std::declval<T>().operator co_await())>();
  else
    return std::type_identity<std::remove_cvref_t<decltype(std::declval<T&>().await_resume())>>();
}

/// The type of `co_await T`.
template <class T>
using await_result = typename decltype(result_of_awaiting<T>())::type;
/// Like `await_result`, but with `std::monostate` in place of `void`, so that it can be stored.
template <class T>
using await_value = std::conditional_t<std::is_void_v<await_result<T>>, std::monostate, await_result<T>>;

template <class T>
concept awaitable_range = std::ranges::input_range<T> && awaitable<std::ranges::range_value_t<T>>;

/// `Stored` is a reference if the awaitable is borrowed.
template <class Stored>
task<await_result<Stored>> await_in_task(Stored operation) {
  if constexpr (std::is_reference_v<Stored> || !has_co_await_operator<Stored>)
    co_return co_await operation;
  else
    co_return co_await std::move(operation);
}

/// Wraps an awaitable in a task. The task owns an rvalue, and borrows an lvalue such as a `oneshot`.
template <class T>
task<await_result<T>> as_task(T&& operation) {
  static_assert(!std::is_lvalue_reference_v<T> || has_co_await_operator<T>,
                "pass a task, a call or an awaiter with std::move()");
  if constexpr (std::is_same_v<T, task<await_result<T>>>)
    return std::forward<T>(operation);
  else
    return await_in_task<T>(std::forward<T>(operation));
}

/// Wraps each element of `operations` in a task. The elements are moved from.
template <class Range>
auto as_tasks(Range&& operations) {
  static_assert(!std::is_lvalue_reference_v<Range>, "pass the range with std::move()");
  std::vector<task<await_result<std::ranges::range_value_t<Range>>>> tasks;
  for (auto&& operation : operations) tasks.push_back(as_task(std::move(operation)));
  return tasks;
}

/// Returns the value of a finished task, or rethrows its exception.
template <class T>
await_value<task<T>> take_value(task<T>& finished) {
  if constexpr (std::is_void_v<T>)
    return task_access::frame(finished).promise().take(), std::monostate();
  else
    return task_access::frame(finished).promise().take();
}

/// An awaiter that starts tasks in order and waits until a number of them have finished. It starts no further
/// task once that number is reached. The awaiting coroutine must destroy the unfinished tasks before it
/// suspends again.
class task_group {
 public:
  explicit task_group(std::size_t required) : remaining_(required) {}
  task_group(const task_group&) = delete;
  task_group& operator=(const task_group&) = delete;

  /// Throws `std::logic_error` if `member` is empty or has been started.
  template <class T>
  void add(task<T>& member) {
    const auto frame = task_access::claim(member);
    members_.push_back({this, frame, &frame.promise()});
  }

  struct awaiter {
    bool await_ready() const noexcept { return group.remaining_ == 0; }
    bool await_suspend(awaiting_coroutine waiter) const { return group.start(waiter); }
    void await_resume() const noexcept {}
    task_group& group;
  };
  awaiter operator co_await() { return {*this}; }

  /// Returns the position of the task that finished last.
  std::size_t last_finished() const { return last_finished_; }

 private:
  struct member_task {
    task_group* group;
    std::coroutine_handle<> frame;
    task_promise_base* promise;
  };

  /// Returns false if enough tasks finished without suspending.
  bool start(awaiting_coroutine waiter);
  static void on_done(void* member);

  std::vector<member_task> members_;
  std::size_t remaining_;
  std::size_t last_finished_ = 0;
  std::coroutine_handle<> waiter_;  // null until all tasks have been started
};

}  // namespace troupe::internal
