// Measures scheduling lag, the time that work waits for an executor, by posting empty probe jobs. A node uses
// it to report the lag of its event loops.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include <troupe/time.hpp>

#include "base/os/executor.hpp"

namespace troupe::runtime {

/// Thread-safe.
class scheduler_lag_monitor {
 public:
  /// `executor` must remain valid until the last call to `sample`.
  void add(os::executor& executor);

  /// Returns the longest time that work currently waits for any of the executors. Call it regularly, because
  /// each call also posts the empty jobs that measure the wait for later calls.
  duration sample(time_point now);

 private:
  class probe;
  struct entry {
    os::executor* executor;
    std::shared_ptr<probe> lag_probe;
  };

  std::mutex mutex_;
  std::vector<entry> entries_;
};

}  // namespace troupe::runtime
