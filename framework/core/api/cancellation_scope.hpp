// The operations that end early if a context is cancelled: the waits of its coroutines, and the read-only
// calls of a read-only request. Calls that change state are not tracked, so they always run to completion.
#pragma once

#include <list>
#include <memory>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/pool_allocator.hpp>

#include "router/channel.hpp"
#include "runtime/adaptive_mutex.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

/// `on_cancelled` runs on the event loop, and the other functions on the actor that created the scope.
class cancellation_scope final : public server::cancellation_listener, public detail::pool_allocated {
 public:
  /// Registers a call to cancel. The call need not have been submitted to `channel` yet.
  void add(const router::call_ptr& call, const std::shared_ptr<router::channel>& channel);
  /// Registers a wait to interrupt.
  void add(std::weak_ptr<detail::suspension> wait);
  /// Drops all registered operations without cancelling them. Called when the handler has finished.
  void clear();

  /// Interrupts the registered waits, each as a later item of the actor's run queue.
  void interrupt_waits();
  void on_cancelled(const server::incoming_request& request) override;

 private:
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
};

}  // namespace troupe
