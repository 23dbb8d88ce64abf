// The thread-safe implementation of `channel`: an inbox that stubs fill from any thread and that
// `router_actor` drains on the event loop. It outlives the router, and fails any call submitted after the
// router has stopped.
#pragma once

#include <functional>
#include <memory>
#include <variant>
#include <vector>

#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/runtime/inbox.hpp>
#include <troupe/wire/frame.hpp>

#include "net/event_loop.hpp"
#include "os/fork_detector.hpp"

namespace troupe::router {

/// The interface through which the channel and the router pass calls to the node's client interceptors. All
/// functions are thread-safe.
class call_interception {
 public:
  virtual ~call_interception() = default;

  /// Returns false if no interceptor applies to `call`. Otherwise takes over the call, and later passes it to
  /// `channel_impl::enqueue`.
  virtual bool intercept(const call_ptr& call) = 0;
  virtual void on_cancelled(const call_ptr& call) = 0;
  /// Takes over a completed call that had `is_intercepted` set, and later passes it to
  /// `channel_impl::deliver`.
  virtual void on_completed(call_ptr call) = 0;
};

class channel_impl final : public channel {
 public:
  /// A callback to run at time `due`, on the actor that owns `queue`, or on the event loop if `queue` is
  /// null.
  struct delayed_callback {
    time_point due;
    std::shared_ptr<runtime::run_queue> queue;
    std::function<void()> callback;
    bool runs_user_code = false;  // if true, an exception is logged instead of aborting the process
  };
  struct cancellation {
    call_ptr call;
  };
  /// A completed call whose callback must run on the event loop.
  struct delivery {
    call_ptr call;
  };
  using item = std::variant<call_ptr, delayed_callback, wire::frame, stream_command, cancellation, delivery>;

  void submit(call_ptr call) override;
  void cancel(call_ptr call) override;
  void run_after(duration delay, std::shared_ptr<runtime::run_queue> queue,
                 std::function<void()> callback) override;
  void post_stream_command(stream_command command) override { inbox_.post(std::move(command)); }
  bool is_on_event_loop() const override { return loop_ != nullptr && net::event_loop::current() == loop_; }
  bool is_in_this_process() const override { return process_.is_same_process(); }
  /// Delivers a response or stream frame from a service hosted on this node.
  void post_local_response(wire::frame response);

  // --- Interception ------------------------------------------------------------------------------------

  /// Must be called before the first call is submitted.
  void set_interception(std::unique_ptr<call_interception> hooks) { interception_ = std::move(hooks); }
  /// Returns null if the node has no client interceptors.
  call_interception* interception() const { return interception_.get(); }
  /// Passes a submitted call to the router, or fails it if the router has stopped.
  void enqueue(call_ptr call);
  /// Passes a completed call to its caller.
  void deliver(call_ptr call);

  // --- Called by the router, on the event loop ---------------------------------------------------------

  /// `set_loop` and `open` must be called before the first call is submitted. The channel calls `wake`
  /// to tell the router that items are waiting.
  void set_loop(const net::event_loop& loop) { loop_ = &loop; }
  void open(std::function<void()> wake) { inbox_.open(std::move(wake)); }
  void take(std::vector<item>& items) { inbox_.take(items); }
  /// Closes the channel and returns the items that are still queued. Calls submitted afterwards fail
  /// immediately.
  std::vector<item> close() { return inbox_.close(); }

 private:
  runtime::inbox<item> inbox_;
  const net::event_loop* loop_ = nullptr;  // only compared, because the channel outlives the loop
  std::unique_ptr<call_interception> interception_;
  os::process_mark process_;
};

/// Returns the error for a call that cannot start because this node has stopped.
call_error node_stopped_error(const outgoing_call& call);

}  // namespace troupe::router
