// The runtime of a node: a CAF actor system, its event loop, and a thread pool for blocking work.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <troupe/detail/runtime/run_queue.hpp>

#include "net/event_loop.hpp"
#include "os/thread_pool.hpp"
#include "runtime/scheduler_lag_monitor.hpp"

namespace troupe::runtime {

class user_actors;

class actor_runtime {
 public:
  /// `pool_threads` is the size of CAF's worker pool, from 1 to 256. `blocking_options` configures the
  /// separate pool that `run_blocking` uses. `configure`, if set, adjusts CAF's configuration.
  explicit actor_runtime(std::size_t pool_threads, os::thread_pool::options blocking_options = {},
                         const std::function<void(caf::actor_system_config&)>& configure = {});
  /// Blocks until all actors have exited and all running jobs have finished. Stop the actors first.
  ~actor_runtime();

  /// Releases the current thread's reference to CAF's logger, which a thread acquires by spawning an actor. A
  /// thread that has spawned actors and keeps running must call this, or else destroying the runtime on
  /// another thread blocks forever.
  static void detach_current_thread();

  /// Blocks until `actors` have exited. Must not be called from an actor.
  void wait_for_exit(const std::vector<caf::actor>& actors);

  /// Runs `work` on CAF's worker pool. `work` must not block. An exception aborts the process.
  void run_on_pool(std::function<void()> work);
  /// Runs `work`, which may block, on the blocking pool; see `os::thread_pool::submit` for errors. In a
  /// simulation, `work` runs on the event loop instead.
  result<void> run_blocking(std::function<void()> work);

  /// Creates the run queue of an actor that runs coroutines, with this runtime's pools for `on_pool` and
  /// `on_thread`.
  std::shared_ptr<run_queue> make_run_queue();

  /// Returns the actor system for the application's own actors. From then on the runtime is shared, and must
  /// be ended with `stop_shared` and `destroy_shared`. REQUIRES: `has_threads()`.
  caf::actor_system& share_system();
  bool is_shared() const;
  /// Waits for running jobs and stops the application's actors; see `user_actors::stop_all`. The actor system
  /// keeps running, so that actor handles remain usable. REQUIRES: Troupe's own actors have exited.
  void stop_shared();
  /// Destroys `shared`, blocking for at most a second. If actors are still alive, returns their number and
  /// leaves the runtime running for the rest of the process instead, because they would use freed memory.
  static std::size_t destroy_shared(std::unique_ptr<actor_runtime> shared);

  /// Returns true if the runtime has worker threads. It has none in a simulation, where the whole node runs
  /// on its event loop.
  bool has_threads() const { return system_ != nullptr; }
  caf::actor_system& system() { return loop_->backend().system(); }
  net::event_loop& loop() { return *loop_; }
  caf::execution_unit* loop_unit() { return &loop_->backend(); }
  scheduler_lag_monitor& lag_monitor() { return *lag_monitor_; }

 private:
  net::loop_backend& start_system(std::size_t pool_threads,
                                  const std::function<void(caf::actor_system_config&)>& configure);
  /// Discards the queued blocking jobs, and waits for all other jobs.
  void finish_jobs();

  std::unique_ptr<user_actors> user_actors_;
  // The number of unfinished `run_on_pool` jobs. In a simulation, a job may outlive this object.
  std::shared_ptr<std::atomic<std::size_t>> pool_jobs_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::unique_ptr<caf::actor_system_config> config_;
  std::unique_ptr<caf::actor_system> system_;
  std::unique_ptr<net::event_loop> loop_;
  std::unique_ptr<scheduler_lag_monitor> lag_monitor_;
  std::unique_ptr<os::thread_pool> blocking_pool_;
};

}  // namespace troupe::runtime
