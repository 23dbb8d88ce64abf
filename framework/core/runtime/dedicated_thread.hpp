// A thread dedicated to one actor, for services whose handlers block.
//
// CAF's detached actors can hang at shutdown (CAF issues 1110 and 1196), so this class uses a plain thread.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

#include "base/os/executor.hpp"
#include "base/os/thread.hpp"

namespace troupe::runtime {

class dedicated_thread final : public os::executor {
 public:
  /// Throws `os::thread_error` if the thread cannot be created.
  dedicated_thread() : thread_(os::start_thread("service thread", [this] { run(); })) {}
  /// Runs the queued jobs, and joins the thread. Its actors must have exited already.
  ~dedicated_thread() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    work_available_.notify_one();
    thread_.join();
  }

  void post(std::function<void()> job) override {
    // Notify under the lock, because this object may be destroyed as soon as the job has run.
    const std::lock_guard lock(mutex_);
    queue_.push_back(std::move(job));
    work_available_.notify_one();
  }

 private:
  void run() {
    std::unique_lock lock(mutex_);
    while (true) {
      work_available_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
      if (queue_.empty()) return;
      auto job = std::move(queue_.front());
      queue_.pop_front();
      lock.unlock();
      std::exchange(job, nullptr)();
      lock.lock();
    }
  }

  std::mutex mutex_;
  std::condition_variable work_available_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace troupe::runtime
