// A thread dedicated to one actor, for services whose handlers block.
//
// CAF's detached actors can hang at shutdown (CAF issues 1110 and 1196), so this class uses a plain thread
// and presents it to CAF as an execution unit.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include <caf/execution_unit.hpp>
#include <caf/resumable.hpp>

#include "runtime/scheduler_lag_monitor.hpp"

namespace troupe::runtime {

class dedicated_thread final : public caf::execution_unit {
 public:
  /// Throws `os::thread_error` if the thread cannot be created.
  dedicated_thread(caf::actor_system& system, scheduler_lag_monitor& lag_monitor);
  /// Stops and joins the thread. Its actors must have exited already.
  ~dedicated_thread() override;

  void exec_later(caf::resumable* job) override;

 private:
  void run();

  scheduler_lag_monitor& lag_monitor_;
  std::mutex mutex_;
  std::condition_variable work_available_;
  std::deque<caf::resumable*> queue_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace troupe::runtime
