// One CAF actor system, configured as this framework needs it, and its event loop.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <troupe/actor/worker_watch.hpp>
#include <troupe/transport/event_loop.hpp>

namespace troupe::actor {

class engine {
 public:
  /// `pool_threads`: CAF's scheduler, for services placed on the pool. 1 to 256.
  explicit engine(std::size_t pool_threads);
  /// Blocks until every actor has ended: end them first.
  ~engine();

  /// To be called by a thread that has spawned actors and lives on. Each such thread holds CAF's logger, and
  /// the end of an engine in another one would wait for it for ever.
  static void let_go();

  /// Blocks until these actors have ended. Not from an actor.
  void wait_for_end(const std::vector<caf::actor>& actors);

  /// Runs it on one of the pool's threads. It must not block, and its exceptions go nowhere.
  void run_on_pool(std::function<void()> work);

  /// False in a simulation, where all of a node runs on its event loop.
  bool has_threads() const { return system_ != nullptr; }
  caf::actor_system& system() { return loop_->backend().system(); }
  transport::event_loop& loop() { return *loop_; }
  caf::execution_unit* loop_unit() { return &loop_->backend(); }
  worker_watch& workers() { return *workers_; }

 private:
  transport::loop_backend& start_system(std::size_t pool_threads);

  std::unique_ptr<caf::actor_system_config> config_;
  std::unique_ptr<caf::actor_system> system_;
  std::unique_ptr<transport::event_loop> loop_;
  std::unique_ptr<worker_watch> workers_;
};

}  // namespace troupe::actor
