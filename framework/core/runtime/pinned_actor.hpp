// The base class of the framework's actors. Each is the state of one CAF actor, which always runs on the same
// executor: an event loop, the worker pool or a `dedicated_thread`.
//
// Calls and their results arrive in inboxes, and the CAF actor gets one wake-up message for each batch of
// them. All other messages are CAF messages, which `make_behavior` lists. Start an actor with
// `actor_runtime::spawn`.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/time.hpp>

#include "runtime/caf/actor_system.hpp"
#include "runtime/inbox.hpp"

namespace troupe::runtime {

class wake_state;

/// Delays the wake-ups that this thread sends until the object is destroyed. A thread that passes several
/// items to an actor then finishes the batch before the actor's thread starts to compete for its core. The
/// code in the scope must not block. Scopes may be nested.
class wake_batch {
 public:
  wake_batch();
  wake_batch(const wake_batch&) = delete;
  wake_batch& operator=(const wake_batch&) = delete;
  ~wake_batch();

 private:
  friend class wake_state;

  wake_batch* const outer_;
  std::vector<std::shared_ptr<wake_state>> delayed_;
};

class pinned_actor : public actor_state {
 public:
  /// By default, an uncaught exception stops only this actor. If the node cannot work without the actor, pass
  /// a name such as "router" as `critical_component`. An uncaught exception then aborts the process with a
  /// message that includes this name, so that peers see a dead node rather than one that looks alive but
  /// never responds.
  explicit pinned_actor(const char* critical_component = nullptr);

  // The public functions are thread-safe.

  /// REQUIRES: the actor has been started.
  const actor_address& address() const { return address_; }
  /// Returns a thread-safe function that wakes this actor, and that does nothing once the actor has exited.
  std::function<void()> make_waker() const;
  /// Makes the actor exit instead of starting another batch.
  void request_exit();
  /// Blocks until the actor has exited. Must not be called from an actor.
  void wait_for_exit() const;

 protected:
  /// Runs once on the actor, before the first call to `run_batch()`. An exception has the same effect as one
  /// thrown by `run_batch()`.
  virtual void begin() {}
  /// Does one batch of the actor's work, taken from its inboxes. Runs each time the actor is woken, and after
  /// each control message.
  virtual void run_batch() {}
  /// Runs once on the actor when it exits for any reason. Must not throw.
  virtual void on_exit() {}
  /// Like `make_waker`, but posts the batch straight to `loop`, which costs a tenth of a CAF message.
  /// REQUIRES: this actor runs on `loop`, and the function is not called once `loop` has been destroyed.
  std::function<void()> make_direct_waker(os::executor& loop);
  /// Requests another call to `run_batch`, for work that the current call leaves undone. The actor first
  /// yields to the other actors waiting for its thread and, on the event loop, to pending socket events.
  void request_batch() { is_batch_requested_ = true; }
  /// Makes the actor exit once the current batch or message has been handled.
  void quit() { exit_reason_.emplace(); }

 private:
  friend class actor_runtime;

  /// Starts the actor. `send_wake_up` must make the CAF actor at `address` call `run`.
  void start(actor_address address, std::function<void()> send_wake_up);
  /// Runs batches until there is no more work, or `time_slice` has passed.
  next_step run(duration time_slice);
  void run_once();
  void on_message_handled() final;
  void finish() final;

  actor_address address_;
  const std::shared_ptr<wake_state> wake_state_;
  bool has_begun_ = false;
  bool is_batch_requested_ = false;
  std::atomic<bool> is_exit_requested_{false};
  std::atomic<bool> has_exited_{false};
};

}  // namespace troupe::runtime
