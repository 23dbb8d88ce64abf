// A thread dedicated to one actor, for services whose handlers block.
//
// CAF's detached actors can hang at shutdown (CAF issues 1110 and 1196), so this class uses a plain thread.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "base/os/executor.hpp"

namespace troupe::runtime {

class dedicated_thread final : public os::executor {
 public:
  /// Throws `os::thread_error` if the thread cannot be created.
  dedicated_thread();
  /// Runs the queued jobs, and joins the thread. Its actors must have exited already.
  ~dedicated_thread();

  void post(std::function<void()> job) override;

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable work_available_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace troupe::runtime
