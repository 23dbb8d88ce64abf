// Runs blocking or CPU-heavy work outside a service's actor. The handler is suspended meanwhile, and resumes
// on its actor with the result.
//
//   const auto rows = co_await troupe::on_thread([](auto& db, int id) { return db->select(id); }, db_, 7);
//   const auto digest = co_await troupe::on_pool(sha256, bytes);
//
//   troupe::oneshot<int> done;  // for libraries that use callbacks
//   fetch(url, [done](int status) { done.set(status); });
//   const int status = co_await done;
//
// Other handlers keep running during the work, and the service may even be destroyed. The work must therefore
// own or share everything that it uses, and must not access the service's members.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <variant>

#include <troupe/application_error.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// A single-use channel that delivers one value from any thread to a handler. Create it in a handler, give a
/// copy to the producer, and await it once, on the same actor. Any other use throws `std::logic_error`.
template <class Value>
class oneshot {
 public:
  /// `on_abandoned` is called if this object is destroyed before the awaiting handler has received the value.
  /// Use it to cancel the operation that produces the value. It runs on the handler's actor, and exceptions
  /// that it throws are logged.
  explicit oneshot(std::function<void()> on_abandoned = {})
      : queue_(detail::current_queue("a oneshot")),
        state_(std::make_shared<detail::await_state<std::optional<Value>>>(std::nullopt)) {
    if (on_abandoned) guard_ = std::make_unique<abandon_guard>(std::move(on_abandoned), queue_);
  }
  /// Creates another handle to the same pending value, without the `on_abandoned` callback. That callback may
  /// own the object that produces the value, and that object holds the copy, so sharing the callback would
  /// create a reference cycle.
  oneshot(const oneshot& other) : queue_(other.queue_), state_(other.state_) {}
  oneshot(oneshot&&) noexcept = default;
  oneshot& operator=(const oneshot&) = delete;
  oneshot& operator=(oneshot&&) noexcept = default;
  ~oneshot() = default;

  /// Delivers the value. Thread-safe. Does nothing if a value was already set or the handler is no longer
  /// waiting.
  void set(Value value) const {
    require_valid();
    detail::post_to(*queue_, [state = state_, boxed = std::make_shared<Value>(std::move(value))] {
      if (!state->is_awaited() || state->value) return;
      state->value.emplace(std::move(*boxed));
      state->resume();
    });
  }

  /// Yields the value. Throws `operation_cancelled` if the request is cancelled first.
  auto operator co_await() const {
    struct awaiter {
      awaiter(const oneshot& owner) : state(owner.state_), guard(owner.guard_.get()) {}
      awaiter(awaiter&&) noexcept = default;
      ~awaiter() {
        if (state) state->abandon();
      }
      bool await_ready() const noexcept { return state->value.has_value(); }
      void await_suspend(detail::awaiting_coroutine waiter) { detail::suspend_interruptibly(state, waiter); }
      Value await_resume() {
        state->throw_if_interrupted();
        if (guard != nullptr) guard->callback = nullptr;
        return std::move(*state->value);
      }

      std::shared_ptr<detail::await_state<std::optional<Value>>> state;
      abandon_guard* guard;
    };
    require_valid();
    if (!detail::is_current_queue(*queue_))
      throw std::logic_error(
          "a oneshot was awaited by a different service; await it in the service that created it");
    if (!state_->is_awaited() || state_->is_suspended())
      throw std::logic_error("a oneshot was awaited twice; await it once");
    return awaiter(*this);
  }

 private:
  void require_valid() const {
    if (!state_) throw std::logic_error("a oneshot was used after it was moved from; pass a copy instead");
  }

  /// Invokes `callback` on destruction, unless it has been cleared.
  struct abandon_guard {
    abandon_guard(std::function<void()> on_abandoned, std::shared_ptr<runtime::run_queue> owner_queue)
        : callback(std::move(on_abandoned)), queue(std::move(owner_queue)) {}
    abandon_guard(abandon_guard&&) = delete;
    ~abandon_guard() {
      try {
        if (callback) callback();
      } catch (...) {
        detail::post_to(*queue,
                        [exception = std::current_exception()] { std::rethrow_exception(exception); });
      }
    }
    std::function<void()> callback;
    std::shared_ptr<runtime::run_queue> queue;
  };

  std::shared_ptr<runtime::run_queue> queue_;
  std::shared_ptr<detail::await_state<std::optional<Value>>> state_;
  std::unique_ptr<abandon_guard> guard_;
};

namespace detail {

/// Captures the return value or exception of `Work` in a form that a `oneshot` can deliver.
template <class Work>
struct work_outcome {
  using return_type = std::invoke_result_t<Work&>;
  using stored_type = std::conditional_t<std::is_void_v<return_type>, std::monostate, return_type>;
  using outcome_type = std::variant<std::exception_ptr, stored_type>;

  static outcome_type run(Work& work) {
    try {
      if constexpr (std::is_void_v<return_type>)
        return work(), outcome_type(std::in_place_index<1>);
      else
        return outcome_type(std::in_place_index<1>, work());
    } catch (...) {
      return outcome_type(std::in_place_index<0>, std::current_exception());
    }
  }
  static return_type unwrap(outcome_type outcome) {
    if (outcome.index() == 0) std::rethrow_exception(std::get<0>(outcome));
    if constexpr (!std::is_void_v<return_type>) return std::move(std::get<1>(outcome));
  }
};

template <class Work, class... Arguments>
auto bind_arguments(Work&& work, Arguments&&... arguments) {
  return
      [work = std::decay_t<Work>(std::forward<Work>(work)),
       ... held = std::decay_t<Arguments>(std::forward<Arguments>(arguments))]() mutable -> decltype(auto) {
        return std::invoke(work, held...);
      };
}

/// A job for another thread. If the argument is set, no thread could be started, and the job must only report
/// that exception.
using offloaded_job = std::function<void(std::exception_ptr)>;

enum class pool_kind : bool { worker, blocking };

/// The first two end by themselves, so they do not fail in a handler that may write.
enum class wait_kind : std::uint8_t {
  lock,
  thread,
  io,  // is part of an operation that can fail anyway, so it is cancelled and shed in any handler
};

/// Waits for a thread of `pool`, and starts `job` on it. If the task throws, the job never runs.
task<> start_job(pool_kind pool, offloaded_job job, wait_kind kind = wait_kind::thread);

/// Runs `work` on a thread of `pool`, and returns its result.
template <class Work>
task<std::invoke_result_t<Work&>> offload(Work work, pool_kind pool) {
  using outcome = work_outcome<Work>;
  const oneshot<typename outcome::outcome_type> done;
  const abandonment::job_link link;
  offloaded_job job = [done, locks = link.inherited,
                       shared_work = std::make_shared<Work>(std::move(work))](std::exception_ptr failure) {
    done.set(failure ? typename outcome::outcome_type(std::in_place_index<0>, std::move(failure))
                     : outcome::run(*shared_work));
  };
  co_await start_job(pool, std::move(job));
  // The job cannot be stopped, and the handler may hold a lock on its behalf, so wait for it to end.
  co_await detach_from_cancellation();
  co_return outcome::unwrap(co_await done);
}

}  // namespace detail

/// Runs `work(arguments...)` on the node's thread pool for blocking work, with copies of the arguments.
/// Awaiting the returned task yields the result or rethrows the exception. Once the job has started, the task
/// waits for it even if the request is cancelled. To let the job end early, pass it `context::stop_token`.
///
/// If all `server.max_blocking_threads` threads are busy, the job waits for one as for a permit of an
/// `async_semaphore`. If that wait throws, the job has not run. A wait that can be cancelled also throws
/// `application_error` with RESOURCE_EXHAUSTED if the queue of 10,000 jobs is full. Normal requests may fill
/// 90% of it, and sheddable requests and background tasks 70%. A stopping node waits for running jobs and
/// discards queued ones. REQUIRES: called from a handler.
template <class Work, class... Arguments>
auto on_thread(Work&& work, Arguments&&... arguments) {
  return detail::offload(
      detail::bind_arguments(std::forward<Work>(work), std::forward<Arguments>(arguments)...),
      detail::pool_kind::blocking);
}

/// Like `on_thread`, but for CPU-bound work. At most `pool_threads` such jobs run at once, on threads that
/// run no handlers. REQUIRES: called from a handler.
template <class Work, class... Arguments>
auto on_pool(Work&& work, Arguments&&... arguments) {
  return detail::offload(
      detail::bind_arguments(std::forward<Work>(work), std::forward<Arguments>(arguments)...),
      detail::pool_kind::worker);
}

}  // namespace troupe
