// Fan-out: runs several calls, tasks or other awaitables concurrently, and waits for all of them.
//
//   auto [stock, price] = co_await when_all(inventory.stock(ctx, item), price_of(ctx, item));
//
//   std::vector<troupe::call<Shard::QueryResults>> calls;
//   for (auto& shard : shards) calls.push_back(shard.query(ctx, words));
//   for (auto& reply : co_await when_all(std::move(calls))) ...  // in the order of `calls`
//
// A failure does not cancel the other operations. A failed call yields a failed response. If tasks throw,
// `when_all` still waits for the others, and then rethrows the exception of the first in argument order.
#pragma once

#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/detail/api/task_group.hpp>

namespace troupe {

namespace internal {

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

}  // namespace internal

/// Returns a task that starts `operations` in order and yields a tuple of their results. An operation without
/// a result yields `std::monostate`.
template <internal::awaitable... Operations>
auto when_all(Operations&&... operations) {
  return internal::join_all(internal::as_task(std::forward<Operations>(operations))...);
}

/// An overload for a range, such as a vector or a view. The task yields a vector of the results in the same
/// order, or nothing if the operations have no result.
template <internal::awaitable_range Range>
auto when_all(Range&& operations) {
  return internal::join_range(internal::as_tasks(std::forward<Range>(operations)));
}

}  // namespace troupe
