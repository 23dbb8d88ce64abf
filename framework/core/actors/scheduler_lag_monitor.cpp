#include "actors/scheduler_lag_monitor.hpp"

#include <algorithm>
#include <atomic>

#include "actors/clock.hpp"

namespace troupe::runtime {

/// An empty job that measures how long it waits for a thread. It is not posted again until it has run.
class scheduler_lag_monitor::probe {
 public:
  /// Records that the job is queued at `now`. Returns false if it is already queued.
  bool try_start(time_point now) {
    auto expected = never;
    return queued_at_.compare_exchange_strong(expected, now);
  }
  void run() {
    last_lag_ = runtime::now() - queued_at_.load();
    queued_at_ = never;
  }
  /// Returns how long the job has been waiting or, if it is not queued, how long it waited last time.
  duration lag(time_point now) const {
    const auto queued_at = queued_at_.load();
    return queued_at == never ? last_lag_.load() : std::max<duration>(now - queued_at, duration::zero());
  }

 private:
  std::atomic<time_point> queued_at_{never};
  std::atomic<duration> last_lag_{duration::zero()};
};

void scheduler_lag_monitor::add(os::executor& executor) {
  const std::lock_guard lock(mutex_);
  entries_.push_back({&executor, std::make_shared<probe>()});
}

duration scheduler_lag_monitor::sample(time_point now) {
  duration longest{0};
  const std::lock_guard lock(mutex_);
  for (const auto& monitored : entries_) {
    longest = std::max(longest, monitored.lag_probe->lag(now));
    if (monitored.lag_probe->try_start(now))
      monitored.executor->post([job = monitored.lag_probe] { job->run(); });
  }
  return longest;
}

}  // namespace troupe::runtime
