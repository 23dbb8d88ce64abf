// Wakes the reader of some buffers whenever their writers have added a full batch of entries.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <utility>

#include <troupe/time.hpp>

namespace troupe::runtime {

/// Thread-safe, but only one thread may wait.
class batch_signal {
 public:
  /// The default of OpenTelemetry's batch span processor. Each buffer should hold at least two batches, so
  /// that the writers can continue while the reader wakes up.
  static constexpr std::size_t batch_size = 512;

  /// Counts one new entry, and wakes the reader once for every `batch_size` entries.
  void count_entry() {
    if (entry_count_.fetch_add(1, std::memory_order_relaxed) % batch_size == batch_size - 1) wake();
  }
  /// Ends the current wait, or the next one if the reader is not waiting.
  void wake() {
    const std::lock_guard lock(mutex_);
    is_pending_ = true;
    woken_.notify_one();
  }
  /// Blocks until the reader is woken, and returns false if `timeout` passes first.
  bool wait_for(duration timeout) {
    std::unique_lock lock(mutex_);
    woken_.wait_for(lock, timeout, [this] { return is_pending_; });
    return std::exchange(is_pending_, false);
  }

 private:
  std::atomic<std::size_t> entry_count_{0};
  std::mutex mutex_;  // guards `is_pending_`
  bool is_pending_ = false;
  std::condition_variable woken_;
};

}  // namespace troupe::runtime
