// A CAF actor system behind an interface that needs no CAF header, so that the rest of the framework compiles
// in the same way for every version of CAF.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/time.hpp>

#include "base/os/executor.hpp"

namespace caf {
class actor_system;
class actor_system_config;
class behavior;
class event_based_actor;
}  // namespace caf

namespace troupe::runtime {

class user_actors;

/// What an actor does after it has handled a wake-up message.
enum class next_step : std::uint8_t {
  wait,   // Wait for the next wake-up.
  yield,  // Let the executor's other jobs run, and then run again.
  exit,
};

/// A weak reference to a CAF actor that `actor_system::spawn` has created. runtime/caf/messages.hpp sends
/// messages to it. Thread-safe. It may outlive the actor and its system.
class actor_address {
 public:
  struct impl;

  actor_address() = default;
  explicit actor_address(std::shared_ptr<const impl> address) : impl_(std::move(address)) {}

  /// Sends a wake-up message, unless the actor has exited.
  void wake() const;
  /// REQUIRES: this object was not default-constructed.
  const impl& get() const;

 private:
  std::shared_ptr<const impl> impl_;
};

/// The state of a CAF actor that `actor_system::spawn` creates. That actor calls the virtual functions.
class actor_state {
 public:
  actor_state(const actor_state&) = delete;
  actor_state& operator=(const actor_state&) = delete;
  virtual ~actor_state() = default;

 protected:
  explicit actor_state(const char* critical_component) : critical_component_(critical_component) {}

  /// Returns the handlers of the actor's control messages; see `runtime::behavior_of`. By default it has
  /// none.
  virtual caf::behavior make_behavior(caf::event_based_actor& self);
  /// Runs after each control message.
  virtual void on_message_handled() = 0;
  /// Runs once when the actor exits, before the actors that monitor it are notified.
  virtual void finish() = 0;

  const char* const critical_component_;  // see `pinned_actor`
  /// Set once the actor must exit: to the message of the exception that stopped it, or to an empty string.
  std::optional<std::string> exit_reason_;

 private:
  friend class executor_actor;
};

/// As an executor, it runs jobs on CAF's thread pool. Thread-safe.
class actor_system final : public os::executor {
 public:
  /// Adjusts CAF's configuration before the system starts.
  using configurator = std::function<void(caf::actor_system_config&)>;
  /// How long each step of the shutdown waits for the application's actors to exit.
  static constexpr duration exit_timeout = std::chrono::milliseconds(500);

  /// `pool_threads` must be at least 1. `configure` may be null.
  explicit actor_system(std::size_t pool_threads, const configurator& configure = {});
  /// Stops CAF's threads. Does not wait for actors, so stop them first.
  ~actor_system();

  void post(std::function<void()> job) override;

  /// Spawns a CAF actor that always runs on `target`, and calls `on_wake_up` for each wake-up message.
  /// The actor holds `state` and `on_wake_up` until it exits, and `lifetime` until no thread uses it any
  /// more. `on_wake_up` must not throw. If `monitor` is not null, it gets a down message when the actor has
  /// exited.
  actor_address spawn(os::executor& target, std::shared_ptr<actor_state> state,
                      std::function<next_step()> on_wake_up, std::shared_ptr<void> lifetime,
                      caf::event_based_actor* monitor);

  /// Returns the system for the application's own actors, and tracks the actors that are spawned from now on.
  caf::actor_system& share();
  bool is_shared() const;
  /// Sends an exit message to the application's actors: with the reason `kill` if `force` is true, and
  /// `user_shutdown` otherwise. It does not reach detached and blocking actors.
  void stop_user_actors(bool force);
  /// Returns true if any actor that `stop_user_actors` can reach is still alive.
  bool has_user_actors() const;
  /// Returns the number of all actors that are alive, except hidden ones.
  std::size_t running_actors() const;

  /// Returns true on a thread of the worker pool of any actor system, and after `mark_pool_thread`.
  static bool is_on_pool_thread();
  static void mark_pool_thread();
  /// Releases the current thread's reference to CAF's logger, which a thread acquires by spawning an actor. A
  /// thread that has spawned actors directly through CAF and keeps running must call this, or else destroying
  /// the system on another thread blocks forever.
  static void detach_current_thread();
  /// Runs `work`, which may spawn actors, and then `detach_current_thread`. Also works in the destructor of a
  /// static object.
  static void run_detached(const std::function<void()>& work);

 private:
  std::unique_ptr<user_actors> user_actors_;
  std::unique_ptr<caf::actor_system_config> config_;
  std::unique_ptr<caf::actor_system> system_;
};

}  // namespace troupe::runtime
