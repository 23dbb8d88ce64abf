// The threads of a node: its event loops, a CAF actor system with its worker pool, and a thread pool for
// blocking work.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "base/os/thread_pool.hpp"
#include "net/event_loop.hpp"
#include "net/os_interface.hpp"
#include "runtime/caf/actor_system.hpp"
#include "runtime/pinned_actor.hpp"
#include "runtime/run_queue.hpp"
#include "runtime/scheduler_lag_monitor.hpp"
#include "runtime/semaphore.hpp"

namespace troupe::runtime {

/// The operating system of a simulation. Its nodes share one actor system, whose worker pool they never use.
class simulated_os : public net::os_interface {
 public:
  virtual actor_system& actors() = 0;

 protected:
  ~simulated_os() = default;
};

/// Returns the simulation that runs on this thread, or null.
simulated_os* current_simulation();

inline constexpr std::size_t max_event_loops = 64;

struct runtime_options {
  std::size_t event_loops = 1;                // 1 to `max_event_loops`
  std::size_t pool_threads = 1;               // at least 1
  os::thread_pool::options blocking;          // for `on_thread`
  std::uint32_t max_blocking_queue_size = 0;  // jobs of `on_thread` that may wait for a thread
  actor_system::configurator configure_caf;
};

/// Thread-safe, except for the functions that end it.
class actor_runtime {
 public:
  /// Throws `os::thread_error` if a thread cannot be started.
  explicit actor_runtime(const runtime_options& options = {});
  /// Blocks until all actors have exited and all running jobs have finished. Stop the actors first.
  ~actor_runtime();

  std::size_t loop_count() const { return loops_.size(); }
  /// The first loop also runs the node's work that is not spread over the loops, such as gossip.
  net::event_loop& loop(std::size_t index = 0) { return *loops_[index]; }
  /// Runs `job` on each event loop, without waiting for it.
  void post_to_each_loop(const std::function<void(net::event_loop&)>& job) {
    for (const auto& target : loops_) target->post([job, &target] { job(*target); });
  }
  /// Returns CAF's worker pool. In a simulation, returns the first event loop instead.
  os::executor& pool() {
    if (has_threads()) return system_;
    return loop();
  }
  /// Returns true if the runtime has worker threads. It has none in a simulation, where the whole node runs
  /// on its event loops.
  bool has_threads() const { return own_system_ != nullptr; }
  scheduler_lag_monitor& lag_monitor() { return lag_monitor_; }

  /// Starts `actor` on `executor`, which must remain valid until the actor has exited. If `monitor` is not
  /// null, it gets a down message after `pinned_actor::on_exit`.
  void start(const std::shared_ptr<pinned_actor>& actor, os::executor& executor,
             caf::event_based_actor* monitor = nullptr);
  /// Starts `actor` on the worker pool, with an `adaptive_executor` whose home is the loop of `queue`. In a
  /// simulation, the actor runs on that loop. It must have no behavior, because it also runs outside CAF.
  void start_on_pool(const std::shared_ptr<pinned_actor>& actor, const run_queue& queue,
                     caf::event_based_actor* monitor = nullptr);
  /// Creates an actor from `arguments`, and starts it on `executor`.
  template <class Actor, class... Arguments>
  std::shared_ptr<Actor> spawn(os::executor& executor, Arguments&&... arguments) {
    auto actor = std::make_shared<Actor>(std::forward<Arguments>(arguments)...);
    start(actor, executor);
    return actor;
  }

  /// Creates the run queue of an actor that runs coroutines, with this runtime's pools for `on_pool` and
  /// `on_thread`. Unless `own_loop` is given, successive queues use successive event loops.
  std::shared_ptr<run_queue> make_run_queue(net::event_loop* own_loop = nullptr);

  /// Returns the actor system for the application's own actors. From then on the runtime is shared, and must
  /// be ended with `stop_shared` and `destroy_shared`. REQUIRES: `has_threads()`.
  caf::actor_system& share_system() { return system_.share(); }
  bool is_shared() const { return system_.is_shared(); }
  /// Stops the event loops and waits for running jobs. Then asks the application's actors to exit, and kills
  /// those that are still alive after `actor_system::exit_timeout`. The actor system keeps running, so that
  /// actor handles remain usable. REQUIRES: Troupe's own actors have been stopped.
  void stop_shared();
  /// Destroys `shared`, blocking for at most a second. If actors are still alive, returns their number and
  /// leaves the runtime running for the rest of the process instead, because they would use freed memory.
  static std::size_t destroy_shared(std::unique_ptr<actor_runtime> shared);

 private:
  /// Discards the queued jobs, waits for all other jobs and for the actors, and stops the loops.
  void stop();

  std::vector<std::unique_ptr<net::event_loop>> loops_;
  std::unique_ptr<actor_system> own_system_;  // null in a simulation
  actor_system& system_;
  scheduler_lag_monitor lag_monitor_;
  /// Jobs of `on_pool` have threads of their own, because on the worker pool they would starve the handlers.
  os::thread_pool computing_threads_, blocking_threads_;
  std::shared_ptr<const job_pool> worker_pool_, blocking_pool_;
  std::atomic<std::size_t> run_queue_count_{0};

  /// Each actor holds a copy of `work_token_`, which it gets from `weak_work_token_`. `work_done_` becomes
  /// ready when the last copy is gone.
  std::shared_ptr<void> work_token_;
  std::weak_ptr<void> weak_work_token_;
  std::future<void> work_done_;
};

}  // namespace troupe::runtime
