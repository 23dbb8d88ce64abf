// One CAF actor system, configured as this framework needs it, and its event loop.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include "net/event_loop.hpp"
#include "os/thread_pool.hpp"
#include "runtime/scheduler_lag_monitor.hpp"

namespace troupe::runtime {

class actor_runtime {
 public:
  /// `pool_threads`: CAF's scheduler, for services placed on the pool. 1 to 256.
  /// `blocking`: the pool of `run_blocking`.
  explicit actor_runtime(std::size_t pool_threads, os::thread_pool::options blocking = {});
  /// Blocks until every actor and every running job has ended: end the actors first.
  ~actor_runtime();

  /// To be called by a thread that has spawned actors and lives on. Each such thread holds CAF's logger, and
  /// the end of an engine in another one would wait for it for ever.
  static void let_go();

  /// Blocks until these actors have ended. Not from an actor.
  void wait_for_end(const std::vector<caf::actor>& actors);

  /// Runs it on one of the pool's threads. It must not block. An exception aborts the process.
  void run_on_pool(std::function<void()> work);
  /// Runs `work`, which may block, as os::thread_pool::submit does. A simulation runs it on the event loop.
  result<void> run_blocking(std::function<void()> work);

  /// False in a simulation, where all of a node runs on its event loop.
  bool has_threads() const { return system_ != nullptr; }
  caf::actor_system& system() { return loop_->backend().system(); }
  net::event_loop& loop() { return *loop_; }
  caf::execution_unit* loop_unit() { return &loop_->backend(); }
  scheduler_lag_monitor& workers() { return *workers_; }

 private:
  net::loop_backend& start_system(std::size_t pool_threads);

  std::unique_ptr<caf::actor_system_config> config_;
  std::unique_ptr<caf::actor_system> system_;
  std::unique_ptr<net::event_loop> loop_;
  std::unique_ptr<scheduler_lag_monitor> workers_;
  std::unique_ptr<os::thread_pool> blocking_pool_;
};

}  // namespace troupe::runtime
