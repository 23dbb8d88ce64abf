// Combinators for calls, tasks and other awaitables. `when_all` waits for all operations (fan-out), and
// `when_any` for the first one, like Go's `select`. `with_timeout` ends a wait early, and `uninterruptible`
// protects steps that must all happen.
//
// An operation that loses a race or times out is abandoned. A task is destroyed at the `co_await` where it is
// suspended: the destructors of its local variables run, and the rest of its code does not. A `readOnly` call
// is cancelled. Any other call, and a job that has started on another thread, runs to its end, and its result
// is discarded. A job of `on_thread` or `on_pool` keeps the task's locks until then. A task that is in an
// `uninterruptible` section is abandoned only after that section, and the combinator waits for it.
// See framework/docs/guides/coroutines.md.
#pragma once

#include <cstddef>
#include <iterator>
#include <optional>
#include <stdexcept>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/fallible.hpp>
#include <troupe/result.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>
#include <troupe/timer.hpp>

namespace troupe {

namespace detail {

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

template <class... T>
inline constexpr bool holds_outcomes<std::tuple<T...>> = (holds_outcomes<T> || ...);
template <class... T>
inline constexpr bool holds_outcomes<std::variant<T...>> = (holds_outcomes<T> || ...);
template <class T>
inline constexpr bool holds_outcomes<std::vector<T>> = holds_outcomes<T>;

/// Like `std::ranges::range_value_t`, whose header is slow to compile.
template <class Range>
using element_of = std::remove_cvref_t<decltype(*std::begin(std::declval<Range&>()))>;

template <class T>
concept awaitable_range = awaitable<element_of<T>>;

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

template <class T>
inline constexpr bool is_task = false;
template <class T>
inline constexpr bool is_task<task<T>> = true;
template <class T>
inline constexpr bool is_task<fallible<task<T>>> = true;

/// Wraps each element of `operations` in a task. The elements are moved from.
template <class Range>
auto as_tasks(Range&& operations) {
  static_assert(!std::is_lvalue_reference_v<Range>, "pass the range with std::move()");
  static_assert(
      !is_task<element_of<Range>>,
      "a stored task starts after its arguments and captures may have been destroyed; pass the "
      "elements and a function instead, as in when_all(seats, [&](const auto& seat) -> task<> { ... })");
  std::vector<task<await_result<element_of<Range>>>> tasks;
  for (auto&& operation : operations) tasks.push_back(as_task(std::move(operation)));
  return tasks;
}

template <class Function, class Element>
using mapped_type = std::invoke_result_t<Function&, const Element&>;

/// A function that makes an awaitable of each element of a range.
template <class Function, class Range>
concept awaitable_mapping = awaitable<mapped_type<Function, element_of<Range>>>;

/// A temporary to which `element` is converted lives as long as the statement, and so until the task has
/// ended.
template <class Function, class Element>
task<await_result<mapped_type<Function, Element>>> await_mapped(Function& function, Element element) {
  co_return co_await function(std::as_const(element));
}

/// Calls `function` for each element, and awaits `combine` of the resulting tasks. The frame owns the
/// elements and the function's captures until those tasks have ended.
template <class Element, class Function, class Combine,
          class Tasks = std::vector<task<await_result<mapped_type<Function, Element>>>>>
std::invoke_result_t<Combine, Tasks> combine_each(std::vector<Element> elements, Function function,
                                                  Combine combine) {
  Tasks tasks;
  tasks.reserve(elements.size());
  for (auto&& element : elements) tasks.push_back(await_mapped(function, Element(std::move(element))));
  co_return co_await combine(std::move(tasks));
}

/// Copies or moves the elements of `range`.
template <class Range>
std::vector<element_of<Range>> to_vector(Range&& range) {
  if constexpr (std::is_same_v<std::remove_cvref_t<Range>, std::vector<element_of<Range>>>) {
    return std::forward<Range>(range);
  } else {
    std::vector<element_of<Range>> elements;
    for (auto&& element : range) elements.push_back(std::forward<decltype(element)>(element));
    return elements;
  }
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
/// task once that number is reached. The awaiting coroutine must then call `abandon_rest` before it suspends
/// again. The tasks must outlive the group.
class task_group {
 public:
  explicit task_group(std::size_t required) : remaining_(required) {}
  task_group(const task_group&) = delete;
  task_group& operator=(const task_group&) = delete;
  ~task_group();

  /// Throws `std::logic_error` if `member` is empty or has been started.
  template <class T>
  void add(task<T>& member) {
    const auto frame = task_access::claim(member);
    const auto destroy = [](void* owner) { *static_cast<task<T>*>(owner) = {}; };
    members_.push_back({this, frame, &frame.promise(), &member, destroy});
  }

  struct awaiter {
    bool await_ready() const noexcept { return group.remaining_ == 0; }
    bool await_suspend(awaiting_coroutine waiter) const { return group.start(waiter); }
    void await_resume() const noexcept {}
    task_group& group;
  };
  awaiter operator co_await() { return {*this}; }

  /// Destroys the unfinished tasks. Returns false if some are in an `uninterruptible` section, in which case
  /// the caller must await `finish_sections`.
  bool abandon_rest();
  /// Unless it `discards_results`, a task that ends without suspending after its section keeps its result.
  task<> finish_sections(bool discards_results = true);

  /// Returns the position of the task that finished last.
  std::size_t last_finished() const { return last_finished_; }

 private:
  struct member_task {
    task_group* group;
    std::coroutine_handle<> frame;  // null once the task is abandoned
    task_promise_base* promise;
    void* owner;  // the `task`
    void (*destroy)(void* owner);
    abandon_scope scope{};

    void abandon_if_unfinished();
  };

  /// Returns false if enough tasks finished without suspending.
  bool start(awaiting_coroutine waiter);
  static void on_done(void* member);

  std::vector<member_task> members_;
  std::size_t remaining_;
  std::size_t last_finished_ = 0;
  std::coroutine_handle<> waiter_;  // null until all tasks have been started
};

template <class... T>
task<std::tuple<await_value<task<T>>...>> join_all(task<T>... tasks) {
  task_group group(sizeof...(T));
  (group.add(tasks), ...);
  co_await group;
  co_return std::tuple<await_value<task<T>>...>{take_value(tasks)...};
}

template <class T>
task<std::conditional_t<std::is_void_v<T>, void, std::vector<await_value<task<T>>>>> join_range(
    std::vector<task<T>> tasks) {
  task_group group(tasks.size());
  for (auto& member : tasks) group.add(member);
  co_await group;
  std::vector<await_value<task<T>>> values;
  values.reserve(tasks.size());
  for (auto& member : tasks) values.push_back(take_value(member));
  if constexpr (!std::is_void_v<T>) co_return values;
}

}  // namespace detail

/// Returns a task that starts `operations` in order and yields a tuple of their results. An operation without
/// a result yields `std::monostate`.
///
///     auto [stock, price] = co_await when_all(inventory.stock(ctx, item), price_of(ctx, item));
///
/// A failure does not cancel the other operations. `when_all` waits for them, and then rethrows the first
/// exception in argument order. To tolerate the failure of a call, pass its `result()`.
template <detail::awaitable... Operations>
auto when_all(Operations&&... operations) {
  return detail::join_all(detail::as_task(std::forward<Operations>(operations))...);
}

/// Returns a task that runs `function` for all `elements` concurrently. It yields a vector of the results in
/// the same order, or nothing if they have none. It owns copies of the elements, which are const, and of
/// `function`.
///
///     const auto prices = co_await when_all(seats, [&](const std::string& seat) -> task<int> {
///       co_return co_await price_of(ctx, "row " + seat);
///     });
///
/// `function` returns a call, or is a coroutine as above, which keeps the temporaries of its statements
/// alive.
template <class Range, detail::awaitable_mapping<Range> Function>
auto when_all(Range&& elements, Function function) {
  return detail::combine_each(detail::to_vector(std::forward<Range>(elements)), std::move(function),
                              [](auto tasks) { return detail::join_range(std::move(tasks)); });
}

/// An overload for a range of calls, which own their arguments. A range of tasks does not compile.
template <detail::awaitable_range Range>
auto when_all(Range&& operations) {
  return detail::join_range(detail::as_tasks(std::forward<Range>(operations)));
}

/// The result of `when_any` for a range.
template <class T>
struct when_any_result {
  std::size_t index;  // the position of the operation that finished first
  T value;            // its result, or `std::monostate` if it has none
};

namespace detail {

template <class T>
inline constexpr bool holds_outcomes<when_any_result<T>> = holds_outcomes<T>;

template <class Variant, class Tasks, std::size_t... Index>
Variant take_winner(Tasks& tasks, std::size_t winner, std::index_sequence<Index...>) {
  std::optional<Variant> first;
  ((Index == winner ? void(first.emplace(std::in_place_index<Index>, take_value(std::get<Index>(tasks))))
                    : void()),
   ...);
  return std::move(*first);
}

template <class... T>
task<std::variant<await_value<task<T>>...>> race(task<T>... entrants) {
  task_group group(1);
  (group.add(entrants), ...);
  co_await group;
  if (!group.abandon_rest()) co_await group.finish_sections();
  std::tuple<task<T>...> tasks(std::move(entrants)...);
  co_return take_winner<std::variant<await_value<task<T>>...>>(tasks, group.last_finished(),
                                                               std::index_sequence_for<T...>());
}

template <class T>
task<when_any_result<await_value<task<T>>>> race_range(std::vector<task<T>> entrants) {
  if (entrants.empty()) throw std::invalid_argument("when_any() needs at least one operation");
  auto tasks = std::move(entrants);
  task_group group(1);
  for (auto& member : tasks) group.add(member);
  co_await group;
  if (!group.abandon_rest()) co_await group.finish_sections();
  const auto winner = group.last_finished();
  co_return when_any_result<await_value<task<T>>>{winner, take_value(tasks[winner])};
}

}  // namespace detail

/// Returns a task that starts `operations` in order and yields the result of the first that finishes, or
/// rethrows its exception. The result is a `std::variant` whose `index()` is that operation's position. An
/// operation without a result yields `std::monostate`. If an operation finishes without suspending, the later
/// ones never start.
///
///     auto first = co_await troupe::when_any(updates_.receive(), closing_.wait());
///     if (first.index() == 0) publish(std::get<0>(first));
///
/// The other operations are abandoned. An operation finishes when it yields a result or throws, so a failed
/// call can win. To wait for the first call that succeeds, use `when_quorum`.
template <detail::awaitable... Operations>
auto when_any(Operations&&... operations) {
  static_assert(sizeof...(Operations) > 0, "when_any() needs at least one operation");
  return detail::race(detail::as_task(std::forward<Operations>(operations))...);
}

/// Like `when_all(elements, function)`, but the task yields a `when_any_result`. It throws
/// `std::invalid_argument` if there are no elements.
template <class Range, detail::awaitable_mapping<Range> Function>
auto when_any(Range&& elements, Function function) {
  return detail::combine_each(detail::to_vector(std::forward<Range>(elements)), std::move(function),
                              [](auto tasks) { return detail::race_range(std::move(tasks)); });
}

/// An overload for a range of calls, which own their arguments. A range of tasks does not compile.
template <detail::awaitable_range Range>
auto when_any(Range&& operations) {
  return detail::race_range(detail::as_tasks(std::forward<Range>(operations)));
}

namespace detail {

/// Sleeps even if the request is cancelled.
task<> wait_out(duration delay);

template <class T>
task<T> run_uninterruptibly(task<T> operation) {
  uninterruptible_section section;
  auto work = std::move(operation);
  task_group group(1);
  group.add(work);
  auto& environment = co_await this_task();
  if (!section.enter(environment)) co_await uninterruptible_section::withdraw();
  co_await group;
  auto& outcome = task_access::frame(work).promise();
  if (!section.leave(outcome.failure())) co_await uninterruptible_section::withdraw();
  co_return outcome.take();
}

/// If `alarm` is set, its end replaces that of `limit`.
template <class T>
task<result<T>> race_with_timer(duration limit, task<T> operation, task<> alarm = {}) {
  auto work = std::move(operation);
  auto timer = alarm.done() ? wait_out(limit) : std::move(alarm);
  task_group group(1);
  group.add(work);
  group.add(timer);
  co_await group;
  if (!group.abandon_rest()) co_await group.finish_sections(false);
  if (!task_access::frame(work))
    co_return error{code::deadline_exceeded, "the operation did not finish within " + format_duration(limit)};
  if constexpr (std::is_void_v<T>)
    co_return take_value(work), result<void>();
  else
    co_return result<T>(take_value(work));
}

}  // namespace detail

/// Returns a `fallible` operation that awaits `operation` for at most `limit`, and yields its value. After
/// the limit, it throws `application_error` with DEADLINE_EXCEEDED, or yields that error from `result()`. An
/// exception from `operation` is rethrown in both forms. If the limit passes during an `uninterruptible`
/// section, it waits for that section, and yields the value if `operation` ends with it.
///
///     const auto offer = co_await troupe::with_timeout(2s, offers_.receive());
///
/// For a single call, prefer `call::timeout`, which also sends the deadline to the replica.
template <detail::awaitable Operation>
auto with_timeout(saturated_duration limit, Operation&& operation) {
  return fallible(detail::race_with_timer(limit, detail::as_task(std::forward<Operation>(operation))));
}

/// Returns a task that awaits `operation` to its end, unless its service is destroyed first. No cancellation
/// or load shedding interrupts its waits, the calls that it awaits inherit no deadline, and an enclosing
/// `with_timeout`, `when_any` or time limit waits for it. Use it for steps that must all happen, and give any
/// wait in it that may never end its own `with_timeout`.
template <detail::awaitable Operation>
auto uninterruptible(Operation&& operation) {
  return detail::run_uninterruptibly(detail::as_task(std::forward<Operation>(operation)));
}

}  // namespace troupe
