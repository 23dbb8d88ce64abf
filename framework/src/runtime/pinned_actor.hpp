// The base class of the framework's actors. A pinned actor always runs on the same execution unit. For each
// wake-up message it handles one batch of work, which is called a turn. It also replaces CAF's default
// handlers, which would kill the actor or print to the console.
//
// An execution unit is a thread or thread pool that runs actors: CAF's event loop, CAF's scheduler, or a
// `dedicated_thread`.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <caf/event_based_actor.hpp>
#include <caf/execution_unit.hpp>

#include <troupe/detail/runtime/inbox.hpp>

namespace troupe::runtime {

/// The message that makes an actor process its inboxes. It is sent when an inbox becomes non-empty, and when
/// the actor has asked to run again (`request_turn`).
struct wake_up {};

/// A queue of functions for an actor to run.
using command_inbox = inbox<std::function<void()>>;
/// A thread-safe function that queues a command for an actor to run. It drops the command if the actor has
/// exited.
using poster = std::function<void(std::function<void()>)>;

class pinned_actor : public caf::event_based_actor {
 public:
  /// The actor runs on `executor`, or on CAF's scheduler if `executor` is null.
  ///
  /// By default, an uncaught exception stops only this actor. If the node cannot work without the actor, pass
  /// a name such as "router" as `critical_component`. An uncaught exception then aborts the process with a
  /// message that includes this name, so that peers see a dead node rather than one that looks alive but
  /// never responds.
  pinned_actor(caf::actor_config& config, caf::execution_unit* executor,
               const char* critical_component = nullptr);

  using caf::event_based_actor::enqueue;
  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* current_unit) override;
  void launch(caf::execution_unit* current_unit, bool lazy, bool hide) override;
  subtype_t subtype() const override;
  caf::resumable::resume_result resume(caf::execution_unit* current_unit, std::size_t max_messages) override;

  /// Queues `command` to run on this actor, in FIFO order, or drops it if the actor has exited. Thread-safe.
  /// Code that may outlive this object must use `make_poster` or `commands` instead.
  void post(std::function<void()> command) { commands_->post(std::move(command)); }
  poster make_poster() const {
    return [commands = commands_](std::function<void()> command) { commands->post(std::move(command)); };
  }
  const std::shared_ptr<command_inbox>& commands() const { return commands_; }
  /// Returns a thread-safe function that wakes this actor, and that does nothing once the actor has exited.
  std::function<void()> make_waker();

 protected:
  /// Runs once on the actor, before the first call to `turn()`. An exception has the same effect as one
  /// thrown by `turn()`.
  virtual void begin() {}
  /// Does one batch of the actor's work, taken from its inboxes. Runs each time the actor is woken, after the
  /// functions that were posted to the actor have run.
  virtual void turn() {}
  /// Requests another call to `turn`, for work that the current call leaves undone. The actor first yields to
  /// the other actors waiting for its thread and, on the event loop, to pending socket events.
  void request_turn() { turn_requested_.store(true, std::memory_order_relaxed); }

 private:
  caf::behavior make_behavior() final;
  caf::resumable::resume_result run_time_slice(caf::execution_unit* current_unit);
  void run_commands();

  caf::execution_unit* executor_;
  std::shared_ptr<command_inbox> commands_;
  std::vector<std::function<void()>> command_batch_;
  std::atomic<bool> turn_requested_{false};
};

/// Spawns an actor on `executor`, or on CAF's scheduler if `executor` is null.
template <class Actor, class... Arguments>
caf::actor spawn_pinned(caf::actor_system& system, caf::execution_unit* executor, Arguments&&... arguments) {
  caf::actor_config config{executor};
  return system.spawn_class<Actor, caf::no_spawn_options>(config, executor,
                                                          std::forward<Arguments>(arguments)...);
}

/// Returns the message of the exception that stopped an actor, or CAF's description of any other exit reason.
std::string describe_exit_reason(const caf::error& reason);

/// Returns the actor object behind `handle`. REQUIRES: this process spawned `handle` as an `Actor`.
template <class Actor>
Actor& object_of(const caf::actor& handle) {
  return *static_cast<Actor*>(caf::actor_cast<caf::abstract_actor*>(handle));
}

}  // namespace troupe::runtime

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::runtime::wake_up)
