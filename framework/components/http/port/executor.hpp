// Runs the coroutines of HTTP requests on an event loop. It owns their run queue, as an actor does for the
// handlers of a service, and limits their share of each iteration of the loop.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/offload.hpp>
#include <troupe/task.hpp>

#include "http/port/throttled_log.hpp"
#include "net/event_loop.hpp"
#include "runtime/run_queue.hpp"

namespace troupe::http {

/// Must be created, used and destroyed on its event loop. Other threads may post to `queue` and call
/// `dispatch`.
class executor final : private runtime::run_queue::observer {
 public:
  /// `queue` must use `loop`. `log_error` receives the exceptions that escape from spawned tasks and posted
  /// functions.
  executor(net::event_loop& loop, std::shared_ptr<runtime::run_queue> queue, log_function log_error);
  executor(const executor&) = delete;
  executor& operator=(const executor&) = delete;
  ~executor();

  net::event_loop& loop() const { return loop_; }
  const std::shared_ptr<runtime::run_queue>& queue() const { return queue_; }

  /// Lets code that the executor did not call, such as a socket's handler, start or resume coroutines until
  /// the returned object is destroyed.
  [[nodiscard]] runtime::run_queue::scope enter() const { return runtime::run_queue::scope(queue_); }
  /// The lanes take turns, so that a long queue in one does not delay the others.
  enum class lane : std::uint8_t { authenticated, unauthenticated, flood };
  class yield_awaiter : private detail::lazy_resumable {
   public:
    yield_awaiter(executor& owner, lane waiting_lane) : owner_(owner), lane_(waiting_lane) {}
    bool await_ready() const { return owner_.has_time_left(); }
    void await_suspend(detail::awaiting_coroutine waiter) {
      owner_.yielded_[static_cast<std::size_t>(lane_)].emplace_back(suspend(waiter));
    }
    void await_resume() const noexcept {}

   private:
    executor& owner_;
    lane lane_;
  };
  /// Await this before work whose amount a client controls. If the coroutines have used up their share of the
  /// current loop iteration, it suspends until a later one, so that the node's other work is not starved.
  yield_awaiter yield_if_busy(lane waiting_lane) { return {*this, waiting_lane}; }
  /// Returns true if `yield_if_busy` would not suspend.
  bool has_time_left();
  /// Runs `work` immediately if called on the executor's loop, and otherwise posts it to `queue`. The work
  /// that one thread dispatches runs in order.
  void dispatch(std::function<void()> work) const;
  /// Starts a task that nothing awaits. It runs until it ends, or until `stop`.
  void spawn(task<> work);
  /// Destroys the spawned tasks and drops all queued and future work. Call it before destroying anything that
  /// the tasks use.
  void stop();

 private:
  task<> log_failure_of(task<> work);
  void end_time_slice();
  void on_exception() override;

  net::event_loop& loop_;
  const std::shared_ptr<runtime::run_queue> queue_;
  log_function log_error_;
  /// Jobs on the event loop hold a weak reference, because they can outlive the executor.
  const std::shared_ptr<executor*> self_ = std::make_shared<executor*>(this);
  std::list<task<>> tasks_;
  time_point slice_end_ = never;  // `never` until a coroutine has run in this loop iteration
  std::array<std::deque<std::function<void()>>, 3> yielded_;  // indexed by `lane`
  std::size_t last_lane_ = 0;
};

/// Calls `start` with a callback that takes a `T`, and returns an awaitable for that value. The callback may
/// be called once, on any thread, even if the wait has been abandoned.
template <class T, class Start>
oneshot<T> await_callback(Start&& start) {
  oneshot<T> value;
  std::forward<Start>(start)([value](T delivered) { value.set(std::move(delivered)); });
  return value;
}

}  // namespace troupe::http
