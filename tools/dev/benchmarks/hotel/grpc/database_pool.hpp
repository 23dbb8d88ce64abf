// A thread pool for blocking queries, with one database connection for each thread.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "../logic/database.hpp"

namespace hotel {

/// Thread-safe. It must never be destroyed, because its threads run until the process exits.
class database_pool {
 public:
  using job = std::function<void(logic::database&)>;

  explicit database_pool(const std::string& uri) {
    for (unsigned i = 0; i < logic::connections_per_replica; ++i)
      std::thread([this, uri] {
        for (logic::database connection(uri);;) take()(connection);
      }).detach();
  }

  /// Returns false if the queue is full.
  bool try_post(job work) {
    const std::lock_guard lock(mutex_);
    if (jobs_.size() >= max_queued_jobs) return false;
    jobs_.push_back(std::move(work));
    has_jobs_.notify_one();
    return true;
  }

 private:
  static constexpr std::size_t max_queued_jobs = 16 * logic::connections_per_replica;

  job take() {
    std::unique_lock lock(mutex_);
    has_jobs_.wait(lock, [this] { return !jobs_.empty(); });
    auto next = std::move(jobs_.front());
    jobs_.pop_front();
    return next;
  }

  std::mutex mutex_;
  std::condition_variable has_jobs_;
  std::deque<job> jobs_;
};

}  // namespace hotel
