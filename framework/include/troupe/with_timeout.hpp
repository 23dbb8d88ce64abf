// Controls how long a coroutine waits: `with_timeout` ends a wait early, and `uninterruptible` prevents a
// cancelled request from ending it.
//
//   const auto offer = co_await troupe::with_timeout(2s, offers_.receive());
//   if (!offer) co_return ctx.fail(offer.error());  // DEADLINE_EXCEEDED
//
// An operation that times out is abandoned. A task is destroyed at the `co_await` where it is suspended: the
// destructors of its local variables run, and the rest of its code does not. A `readOnly` call is cancelled.
// Any other call, and a job that has started on another thread, runs to its end, and its result is discarded.
// See framework/docs/guides/coroutines.md.
#pragma once

#include <type_traits>
#include <utility>
#include <variant>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/api/task_group.hpp>
#include <troupe/sleep.hpp>
#include <troupe/when_any.hpp>

namespace troupe {

namespace internal {

template <class T>
task<T> ignore_cancellation(task<T> operation) {
  co_await detach_from_cancellation();
  co_return co_await std::move(operation);
}

template <class T>
task<result<T>> race_with_timer(duration limit, task<T> operation) {
  // Only the operation reacts to a cancellation. If it is uninterruptible, the time limit still applies.
  auto timer = ignore_cancellation(as_task(sleep(limit)));
  auto race_task = race(std::move(operation), std::move(timer));
  auto first = co_await std::move(race_task);
  if (first.index() == 1)
    co_return error{code::deadline_exceeded, "the operation did not finish within " + format_duration(limit)};
  if constexpr (std::is_void_v<T>)
    co_return result<void>();
  else
    co_return result<T>(std::get<0>(std::move(first)));
}

}  // namespace internal

/// Returns a task that awaits `operation` for at most `limit`. It yields a `result` that holds the
/// operation's result, or the error `deadline_exceeded`. An exception from the operation is rethrown.
///
/// For a single call, prefer `call::timeout`, which also sends the deadline to the replica.
template <internal::awaitable Operation>
auto with_timeout(duration limit, Operation&& operation) {
  return internal::race_with_timer(limit, internal::as_task(std::forward<Operation>(operation)));
}

/// Returns a task that awaits `operation`, whose waits do not end if the request is cancelled. Use it for
/// steps that must not be left half done. An enclosing `with_timeout` or `when_any` can still abandon it.
template <internal::awaitable Operation>
auto uninterruptible(Operation&& operation) {
  return internal::ignore_cancellation(internal::as_task(std::forward<Operation>(operation)));
}

}  // namespace troupe
