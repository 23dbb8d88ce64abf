// Saves the latest state of something on a thread of its own, because disk I/O can block for a long time.
#pragma once

#include <functional>
#include <mutex>
#include <thread>
#include <utility>

#include "base/os/thread.hpp"

namespace troupe::os {

/// Only one thread may call the functions.
class background_writer {
 public:
  /// Blocks until the last write has finished.
  ~background_writer() {
    if (thread_.joinable()) thread_.join();
  }

  /// Runs `write` after the current write, unless a later one is submitted first. If no thread can be
  /// started, it runs on the caller's.
  void submit(std::function<void()> write) {
    {
      const std::lock_guard lock(mutex_);
      next_ = std::move(write);
      if (std::exchange(is_busy_, true)) return;
    }
    if (thread_.joinable()) thread_.join();
    try {
      thread_ = start_thread("file writer", [this] { run(); });
    } catch (const thread_error&) {
      run();
    }
  }
  bool is_busy() const {
    const std::lock_guard lock(mutex_);
    return is_busy_;
  }

 private:
  void run() {
    std::unique_lock lock(mutex_);
    while (const auto write = std::exchange(next_, nullptr)) {
      lock.unlock();
      write();
      lock.lock();
    }
    is_busy_ = false;
  }

  mutable std::mutex mutex_;
  std::function<void()> next_;
  bool is_busy_ = false;
  std::thread thread_;
};

}  // namespace troupe::os
