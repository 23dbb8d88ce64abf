// Races several calls, tasks or other awaitables, and continues with the first one that finishes, like Go's
// `select`.
//
//   auto first = co_await troupe::when_any(updates_.receive(), closing_.wait());
//   if (first.index() == 0) publish(std::get<0>(first));
//
// The other operations are abandoned; see with_timeout.hpp for what that means. An operation finishes when it
// yields a result or throws, so a failed call can win. To wait for the first call that succeeds, use
// `when_quorum`.
#pragma once

#include <cstddef>
#include <optional>
#include <stdexcept>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/detail/api/task_group.hpp>

namespace troupe {

/// The result of `when_any` for a range.
template <class T>
struct when_any_result {
  std::size_t index;  // the position of the operation that finished first
  T value;            // its result, or `std::monostate` if it has none
};

namespace internal {

template <class Variant, class Tasks, std::size_t... Index>
Variant take_winner(Tasks& tasks, std::size_t winner, std::index_sequence<Index...>) {
  std::optional<Variant> first;
  ((Index == winner ? void(first.emplace(std::in_place_index<Index>, take_value(std::get<Index>(tasks))))
                    : void()),
   ...);
  return std::move(*first);
}

// Both functions move the tasks from their parameters into a local variable. A local is destroyed when the
// coroutine finishes, but a parameter would keep the losers running until the frame is destroyed.

template <class... T>
task<std::variant<await_value<task<T>>...>> race(task<T>... entrants) {
  task_group group(1);
  (group.add(entrants), ...);
  std::tuple<task<T>...> tasks(std::move(entrants)...);
  co_await group;
  co_return take_winner<std::variant<await_value<task<T>>...>>(tasks, group.last_finished(),
                                                               std::index_sequence_for<T...>());
}

template <class T>
task<when_any_result<await_value<task<T>>>> race_range(std::vector<task<T>> entrants) {
  if (entrants.empty()) throw std::invalid_argument("when_any() needs at least one operation");
  task_group group(1);
  auto tasks = std::move(entrants);
  for (auto& member : tasks) group.add(member);
  co_await group;
  const auto winner = group.last_finished();
  co_return when_any_result<await_value<task<T>>>{winner, take_value(tasks[winner])};
}

}  // namespace internal

/// Returns a task that starts `operations` in order and yields the result of the first that finishes, or
/// rethrows its exception. The result is a `std::variant` whose `index()` is that operation's position. An
/// operation without a result yields `std::monostate`. If an operation finishes without suspending, the later
/// ones never start.
template <internal::awaitable... Operations>
auto when_any(Operations&&... operations) {
  static_assert(sizeof...(Operations) > 0, "when_any() needs at least one operation");
  return internal::race(internal::as_task(std::forward<Operations>(operations))...);
}

/// An overload for a range, such as a vector or a view. The task yields a `when_any_result`, and throws
/// `std::invalid_argument` if the range is empty.
template <internal::awaitable_range Range>
auto when_any(Range&& operations) {
  return internal::race_range(internal::as_tasks(std::forward<Range>(operations)));
}

}  // namespace troupe
