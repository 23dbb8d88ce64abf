// The operations that end early if a context is cancelled: the waits of its coroutines, and the read-only
// calls of a read-only request. Calls that change state are not tracked, so they always run to completion.
#pragma once

#include <list>
#include <memory>
#include <stop_token>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/pool_allocator.hpp>

#include "router/channel.hpp"
#include "runtime/adaptive_mutex.hpp"
#include "runtime/run_queue.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

/// Reacts to the cancellation of a context, or to an alarm of its own. Create it with `std::make_shared`, and
/// use and destroy it only on the context's actor.
class cancellation_observer : public std::enable_shared_from_this<cancellation_observer> {
 public:
  cancellation_observer() = default;
  cancellation_observer(const cancellation_observer&) = delete;
  virtual ~cancellation_observer();

  virtual void on_cancelled() = 0;

 protected:
  virtual void on_alarm() = 0;
  /// Replaces any earlier alarm.
  void set_alarm(time_point due);

 private:
  std::shared_ptr<runtime::run_queue> queue_;  // null until an alarm is set
  runtime::timer_table::id timer_;
};

/// Notifies `observer` on the current actor if `ctx` is cancelled, now or later.
void observe_cancellation(const context& ctx, std::weak_ptr<cancellation_observer> observer);

/// `on_cancelled` runs on the event loop, and the other functions on the actor that created the scope.
class cancellation_scope final : public server::cancellation_listener, public detail::pool_allocated {
 public:
  /// Registers a call to cancel. The call need not have been submitted to `channel` yet.
  void add(const router::call_ptr& call, const std::shared_ptr<router::channel>& channel);
  /// Registers a wait to interrupt.
  void add(std::weak_ptr<detail::suspension> wait);
  void add(std::weak_ptr<cancellation_observer> observer);
  /// Implements `context::stop_token`.
  std::stop_token stop_token(const context& ctx);
  /// Requests a stop through the tokens that have been handed out.
  void stop_jobs() { job_stop_.reset(); }
  /// Stops the jobs, and drops all other operations without cancelling them. Called when the handler has
  /// finished.
  void clear();

  /// Used by `give_up_if_overdue`, on the actor.
  struct overdue_state {
    time_point since = never;  // both the cancellation and the deadline have passed
    duration slept{0};         // from then until `counted_until`
    time_point counted_until{};
    std::weak_ptr<const void> permits;  // each permit that the request holds shares it
  } overdue;

  /// Interrupts the registered waits and notifies the observers, each as a later item of the actor's run
  /// queue.
  void interrupt_waits();
  void on_cancelled(const server::incoming_request& request) override;

 private:
  class job_stop;
  struct tracked_call {
    bool expired() const { return call.expired(); }

    std::weak_ptr<router::outgoing_call> call;
    std::shared_ptr<router::channel> channel;
  };
  template <class T>
  using pooled_list = std::list<T, detail::pool_allocator<T>>;

  const std::shared_ptr<runtime::run_queue> queue_ = runtime::run_queue::current();
  runtime::adaptive_mutex mutex_;
  pooled_list<tracked_call> calls_;
  pooled_list<std::weak_ptr<detail::suspension>> waits_;
  pooled_list<std::weak_ptr<cancellation_observer>> observers_;
  std::shared_ptr<job_stop> job_stop_;  // needs no lock
};

}  // namespace troupe
