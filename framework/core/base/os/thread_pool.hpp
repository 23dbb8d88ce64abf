// A bounded thread pool for jobs that block.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include <troupe/result.hpp>

namespace troupe::os {

/// A new thread is started only if no thread is idle, and it lives until the pool is destroyed. Jobs start
/// in FIFO order, and the caller limits their number. Thread-safe.
class thread_pool {
 public:
  struct options {
    std::size_t max_threads = 1;  // at least 1
    /// Called if a thread cannot be created. Consecutive failures are reported only once. Must not call into
    /// the pool.
    std::function<void(const std::string&)> log_error;
  };

  explicit thread_pool(options config);
  thread_pool(const thread_pool&) = delete;
  thread_pool& operator=(const thread_pool&) = delete;
  ~thread_pool() { stop(); }

  /// Discards the jobs that have not started, and waits for the running ones. May be called from a job.
  void stop();

  /// Queues `job` without blocking. An exception that escapes from `job` aborts the process. Returns
  /// `resource_exhausted` if the pool has no thread and cannot create one, and `unavailable` after `stop`.
  result<void> submit(std::function<void()> job);

 private:
  struct state;

  result<void> add_thread();

  std::shared_ptr<state> state_;  // shared with the threads, because a job may destroy the pool
};

}  // namespace troupe::os
