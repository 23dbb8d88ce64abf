// Measures scheduling lag, the time that work waits for an executor, by posting empty probe jobs. A node uses
// it to report the lag of its event loops.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "base/os/executor.hpp"
#include "runtime/clock.hpp"

namespace troupe::runtime {

/// Only one thread at a time may call the functions.
class scheduler_lag_monitor {
 public:
  /// `executor` must remain valid until the last call to `sample`.
  void add(os::executor& executor) { probes_.emplace_back(&executor, std::make_shared<probe>()); }

  /// Returns the longest time that work currently waits for any of the executors. Call it regularly, because
  /// each call also posts the empty jobs that measure the wait for later calls.
  duration sample(time_point now) {
    duration longest{0};
    for (const auto& [executor, job] : probes_) {
      const auto queued_at = job->queued_at.load();
      longest = std::max(longest, queued_at == never ? job->last_lag.load() : now - queued_at);
      if (queued_at != never) continue;
      job->queued_at = now;
      executor->post([posted = job, now] {
        posted->last_lag = runtime::now() - now;
        posted->queued_at = never;
      });
    }
    return longest;
  }

 private:
  /// An empty job that measures how long it waits for a thread. It is not posted again until it has run.
  struct probe {
    std::atomic<time_point> queued_at{never};
    std::atomic<duration> last_lag{duration::zero()};
  };

  std::vector<std::pair<os::executor*, std::shared_ptr<probe>>> probes_;
};

}  // namespace troupe::runtime
