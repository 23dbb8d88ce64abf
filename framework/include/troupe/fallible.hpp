// The rule for operations that can fail, such as calls: they yield their value or throw. To get the outcome
// as a value instead, use `result()`.
//
//   const auto offer = co_await troupe::with_timeout(2s, offers_.receive());           // the offer
//   const auto maybe = co_await troupe::with_timeout(2s, offers_.receive()).result();  // or an error
#pragma once

#include <type_traits>
#include <utility>

#include <troupe/application_error.hpp>
#include <troupe/result.hpp>
#include <troupe/task.hpp>

namespace troupe {

namespace detail {

template <class T>
concept has_co_await_operator = requires(T&& awaitable) {
  std::forward<T>(awaitable).operator co_await();
};

template <class T>
inline constexpr bool holds_outcomes<result<T>> = true;

/// Returns the value of a successful outcome, or throws. The other types of outcome have their own overloads,
/// which argument-dependent lookup finds.
template <class T>
T unwrap(result<T>&& outcome) {
  if (!outcome) throw framework_error(outcome.error().code, outcome.error().message);
  if constexpr (!std::is_void_v<T>) return *std::move(outcome);
}

template <class Awaiter>
struct unwrapping_awaiter : Awaiter {
  using Awaiter::Awaiter;
  explicit unwrapping_awaiter(Awaiter&& awaiter) : Awaiter(std::move(awaiter)) {}

  using value_type = decltype(unwrap(std::declval<Awaiter&>().await_resume()));
  value_type await_resume() requires(!holds_outcomes<value_type>) { return unwrap(Awaiter::await_resume()); }
  [[nodiscard("the outcome may be a failure")]] value_type await_resume() requires(
      holds_outcomes<value_type>) {
    return unwrap(Awaiter::await_resume());
  }
};

}  // namespace detail

/// An operation that has not started. Awaiting it yields its value, or throws if it fails. It can be used
/// once.
template <class Operation>
class [[nodiscard("nothing happens until you co_await this")]] fallible {
 public:
  /// For internal use. `operation` is an awaitable that yields the outcome.
  explicit fallible(Operation operation) : operation_(std::move(operation)) {}

  /// Returns an awaitable that yields the outcome, which holds either the value or the error.
  Operation result()&& { return std::move(operation_); }

  auto operator co_await()&& {
    if constexpr (detail::has_co_await_operator<Operation>)
      return detail::unwrapping_awaiter(std::move(operation_).operator co_await());
    else
      return detail::unwrapping_awaiter(std::move(operation_));
  }
  /// Blocks instead, if the operation supports that.
  auto wait()&& { return unwrap(std::move(operation_).wait()); }

 private:
  Operation operation_;
};

}  // namespace troupe
