// Tracks the CAF actors that an application spawns in a node's actor system, so that the node can stop them.
//
// CAF counts its actors but cannot list them. The worker pool therefore shows this class each job, so that it
// sees an actor when the actor is scheduled for the first time. Detached and blocking actors do not run on
// the pool, so they are not tracked. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include <caf/actor_addr.hpp>
#include <caf/exit_reason.hpp>
#include <caf/fwd.hpp>

namespace troupe::runtime {

class user_actors {
 public:
  /// Tracks the actors that are spawned from now on.
  void start_tracking() { is_tracking_ = true; }
  bool is_tracking() const { return is_tracking_.load(std::memory_order_relaxed); }

  /// Tracks `job` if it is an actor that has not run yet.
  void observe(caf::resumable& job);
  void send_exit_to_all(caf::exit_reason reason);
  bool have_all_exited();

 private:
  std::atomic<bool> is_tracking_{false};
  std::mutex mutex_;
  std::map<caf::actor_id, caf::actor_addr> actors_;  // weak references, so unreachable actors still exit
};

}  // namespace troupe::runtime
