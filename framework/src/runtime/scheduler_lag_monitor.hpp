// Measures scheduling lag, the time that work waits for a thread of this node, by posting empty probe jobs.
//
// Only the shortest wait among the dedicated service threads counts, because one blocked service does not
// mean that the whole node is slow. That service reports its own delay to its callers in its load reports.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include <troupe/base/time.hpp>

#include "os/executor.hpp"

namespace troupe::runtime {

/// Thread-safe.
class scheduler_lag_monitor {
 public:
  /// The worker pool has the role `shared`. The event loops are shared by all services too.
  enum class role : std::uint8_t { shared, event_loop, dedicated };

  /// `executor` must remain valid until it is removed, or until the last call to `sample`.
  void add(os::executor& executor, role kind);
  void remove(const os::executor& executor);

  /// Returns how long work currently waits for a thread on this node. That is the longest wait on any shared
  /// executor or the shortest wait on any dedicated thread, whichever is longer. Call it regularly, because
  /// each call also posts the empty jobs that measure the wait for later calls.
  duration sample(time_point now);
  /// Returns the longest wait on any event loop, as measured by the jobs that `sample` has posted.
  duration event_loop_lag(time_point now);

 private:
  class probe;
  struct entry {
    os::executor* executor;
    role kind;
    std::shared_ptr<probe> lag_probe;
  };

  std::mutex mutex_;
  std::vector<entry> entries_;
};

}  // namespace troupe::runtime
