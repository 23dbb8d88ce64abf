// Quorum fan-out: sends several calls concurrently and waits until enough of them have succeeded, such as two
// of three replicas or the first of five.
//
//   const auto versions = co_await when_quorum(2, std::move(calls));  // two values
//
// The handler resumes as soon as the quorum is reached or has become unreachable. The calls still in flight
// are then cancelled.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>

namespace troupe {

namespace detail {

template <class Response>
bool has_succeeded(const Response& reply) {
  if constexpr (requires { reply.succeeded(); })
    return reply.succeeded();
  else
    return static_cast<bool>(reply);
}

}  // namespace detail

/// The outcome of `when_quorum`: one optional response for each call, in the same order. An entry is empty if
/// its call had not completed.
template <class Response>
struct [[nodiscard]] quorum_responses : std::vector<std::optional<Response>> {
  std::size_t required = 0;

  /// Returns true if the quorum was reached.
  explicit operator bool() const {
    return std::cmp_greater_equal(std::ranges::count_if(*this, succeeded), required);
  }

 private:
  static bool succeeded(const std::optional<Response>& reply) {
    return reply && detail::has_succeeded(*reply);
  }

  [[noreturn]] void throw_failure() const {
    for (const auto& reply : *this)
      if (reply && !succeeded(reply)) throw call_failed(reply->error());
    throw framework_error(code::unavailable, "a quorum of " + std::to_string(required) + " needs more than " +
                                                 std::to_string(this->size()) + " calls");
  }

  friend auto unwrap(quorum_responses&& replies) {
    if (!replies) replies.throw_failure();
    if constexpr (!std::is_void_v<decltype(unwrap(std::declval<Response>()))>) {
      std::vector<decltype(unwrap(std::declval<Response>()))> values;
      for (auto& reply : replies)
        if (succeeded(reply)) values.push_back(unwrap(std::move(*reply)));
      return values;
    }
  }
};

namespace detail {

template <class Response>
struct quorum {
  std::size_t successes_needed;
  std::size_t failures_allowed;
  bool is_decided;
  quorum_responses<Response> responses;
  std::vector<pending_call> pending;

  void record(std::size_t index, Response reply) {
    if (!has_succeeded(reply) && failures_allowed == 0)
      is_decided = true;
    else
      --(has_succeeded(reply) ? successes_needed : failures_allowed);
    responses[index].emplace(std::move(reply));
    is_decided = is_decided || successes_needed == 0;
  }
};

}  // namespace detail

/// Returns a `fallible` operation that sends all `calls` and yields the values of the first `required` that
/// succeed, in the order of `calls`. If that becomes impossible, it throws the error of a failed call. If
/// there are too few calls, it sends none and fails with UNAVAILABLE. `result()` yields `quorum_responses`.
/// REQUIRES: awaited in a handler.
template <class Results, class Response>
auto when_quorum(std::size_t required, std::vector<call<Results, Response>> calls) {
  using quorum = detail::quorum<Response>;
  class awaiter : public detail::resumable<quorum> {
   public:
    awaiter(std::size_t required, std::vector<call<Results, Response>> calls)
        : detail::resumable<quorum>({required,
                                     calls.size() - required,
                                     required == 0 || required > calls.size(),
                                     {std::vector<std::optional<Response>>(calls.size()), required},
                                     {}}),
          calls_(std::move(calls)) {}

    bool await_ready() const noexcept { return this->await_state_->value.is_decided; }
    bool await_suspend(::troupe::detail::awaiting_coroutine handler) {
      const auto state = this->await_state_;
      auto& progress = state->value;
      progress.pending.reserve(calls_.size());
      for (std::size_t i = 0; i < calls_.size() && !progress.is_decided; ++i) {
        progress.pending.push_back(std::move(calls_[i]).start([state, i](Response reply) {
          if (!state->is_awaited() || state->value.is_decided) return;
          state->value.record(i, std::move(reply));
          if (i < state->value.pending.size()) state->value.pending[i].detach();
          if (state->value.is_decided) state->resume();
        }));
        // The call may have completed synchronously.
        if (progress.responses[i]) progress.pending[i].detach();
      }
      if (!progress.is_decided) state->suspend(handler);
      return !progress.is_decided;
    }
    quorum_responses<Response> await_resume() {
      this->await_state_->value.pending.clear();
      discard(std::move(calls_));  // the quorum may have been decided before all were sent
      return std::move(this->await_state_->value.responses);
    }

   private:
    std::vector<call<Results, Response>> calls_;
  };
  return fallible(awaiter(required, std::move(calls)));
}

}  // namespace troupe
