// The thread-safe implementation of `channel`: one inbox for each event loop, which stubs fill from any
// thread and which that loop's `router_actor` drains. It outlives the routers, and fails any call submitted
// after they have stopped.
//
// Code on an event loop uses that loop's router, and any other actor uses the one given by
// `run_queue::loop_index`. The application's own threads use the first router, so that their callbacks never
// run concurrently.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <variant>
#include <vector>

#include "base/os/fork_detector.hpp"
#include "net/event_loop.hpp"
#include "router/channel.hpp"
#include "router/outgoing_call.hpp"
#include "runtime/inbox.hpp"
#include "wire/frame.hpp"

namespace troupe::router {

/// The interface through which the channel and the router pass calls to the client interceptors of one
/// event loop. All functions are thread-safe.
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

class channel_impl final : public channel, public std::enable_shared_from_this<channel_impl> {
 public:
  struct cancellation {
    call_ptr call;
  };
  /// A completed call whose callback must run on the event loop.
  struct delivery {
    call_ptr call;
  };
  using item =
      std::variant<call_ptr, std::function<void()>, wire::frame, stream_command, cancellation, delivery>;

  /// `loops` are the node's event loops in order, of which there must be at least one. The pointers are only
  /// compared, because the channel outlives the loops.
  explicit channel_impl(std::vector<const net::event_loop*> loops);

  void submit(call_ptr call) override;
  void cancel(call_ptr call) override;
  void post(std::function<void()> callback) override { inboxes_.front().post(std::move(callback)); }
  void post_stream_command(stream_command command) override;
  bool is_on_event_loop() const override;
  bool is_in_this_process() const override { return process_.is_same_process(); }
  /// Delivers a response or stream frame from a service hosted on this node to the router of the current
  /// event loop.
  void post_local_response(wire::frame response);

  // --- Interception ------------------------------------------------------------------------------------

  /// Takes one entry for each event loop. Must be called before the first call is submitted.
  void set_interception(std::vector<std::unique_ptr<call_interception>> hooks) {
    interception_ = std::move(hooks);
  }
  /// Returns the interceptors on the loop of the call's router, or null if the node has none.
  call_interception* interception_of(outgoing_call& call) {
    return interception_.empty() ? nullptr : interception_[router_of(call)].get();
  }
  /// Passes a submitted call to the router, or fails it if the router has stopped.
  void enqueue(call_ptr call);
  /// Passes a completed call to its caller.
  void deliver(call_ptr call);

  // --- Called by the routers ---------------------------------------------------------------------------

  /// Returns the inbox of the router on event loop `loop`. Once it is closed, calls fail immediately.
  runtime::inbox<item>& inbox(std::size_t loop) { return inboxes_[loop]; }
  /// The open streams of all routers. The more there are, the smaller a new stream's flow-control window is.
  std::atomic<std::size_t> open_stream_count{0};

 private:
  /// Submits `call` once its gate is resolved or its deadline has passed.
  void hold(call_ptr call);
  /// Keeps the inboxes of different loops on different cache lines.
  struct alignas(64) aligned_inbox : runtime::inbox<item> {};

  /// Returns the index of the router for the calling code.
  std::size_t current_router() const;
  /// Returns the index of the call's router. The first use assigns the router.
  std::size_t router_of(outgoing_call& call) const;

  const std::vector<const net::event_loop*> loops_;
  std::vector<aligned_inbox> inboxes_;
  std::vector<std::unique_ptr<call_interception>> interception_;
  os::process_mark process_;
};

/// Returns the error for a call that cannot start because this node has stopped.
call_error node_stopped_error(const outgoing_call& call);

}  // namespace troupe::router
