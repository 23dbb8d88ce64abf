// Tracks the CAF actors that an application spawns in a node's actor system, so that the node can stop them.
//
// CAF counts its actors but cannot list them. This class therefore installs a worker pool that reports each
// actor when the actor is scheduled for the first time. Detached and blocking actors do not run on the pool,
// so they are not tracked. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include <caf/actor_addr.hpp>
#include <caf/fwd.hpp>

#include <troupe/base/time.hpp>

namespace troupe::runtime {

class user_actors {
 public:
  /// How long each step of the shutdown waits for actors to exit.
  static constexpr duration exit_timeout = std::chrono::milliseconds(500);

  /// Adds the worker pool to `config`. This object must outlive the actor system.
  void install_pool(caf::actor_system_config& config);

  /// Tracks the actors that are spawned from now on.
  void start_tracking() { is_tracking_ = true; }
  bool is_tracking() const { return is_tracking_.load(std::memory_order_relaxed); }

  /// Asks all tracked actors to exit, and kills those that are still alive after `exit_timeout`. Blocks for
  /// at most twice that time.
  void stop_all();

 private:
  class pool_policy;

  /// Tracks `job` if it is an actor that has not run yet.
  void track_if_new(caf::resumable& job);
  void send_exit_to_all(caf::exit_reason reason);
  bool have_all_exited();

  std::atomic<bool> is_tracking_{false};
  std::mutex mutex_;
  std::map<caf::actor_id, caf::actor_addr> actors_;  // weak references, so unreachable actors still exit
};

}  // namespace troupe::runtime
