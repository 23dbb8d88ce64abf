// Moving averages over a service's last 20 or more requests: how long they took, and how many requests were
// in flight when they arrived. Load reports carry these averages to the callers.
//
// By Little's law, the latency divided by the number in flight is the time between two responses of a busy
// replica. That holds wherever the requests wait: for a thread, for a lock, or inside a database.
#pragma once

#include <cstdint>

#include <troupe/time.hpp>

#include "base/rpc/freshness.hpp"
#include "base/rpc/load_report.hpp"

namespace troupe::admission {

class request_times {
 public:
  /// Adds a request that ended at `now`. `concurrency` is the number of requests that were in flight when it
  /// arrived, including itself. A request that `failed` counts only if it was slower than the average, so
  /// that quick errors do not make a broken replica look fast.
  void record(const rpc::time_spent& spent, double concurrency, bool failed, time_point now, float work = 1);

  /// Returns the averages, which are all zero before the first request.
  rpc::recent_requests averages(time_point now) const { return scaled_averages(1, now); }
  /// Returns the averages divided by the average cost, so that a replica does not look slow only because its
  /// last requests were large.
  rpc::recent_requests averages_per_cost(time_point now) const { return scaled_averages(1 / work_, now); }

 private:
  rpc::recent_requests scaled_averages(double factor, time_point now) const;
  void record_long_run_time(double seconds, double work, double window);
  bool has_long_run_time() const { return samples_ >= rpc::latency_window && long_run_seconds_ > 0; }

  std::uint32_t samples_ = 0;  // the number of requests so far, up to `rpc::latency_window`
  double weight_ = 0;          // the decaying number of requests in the averages
  double queue_seconds_ = 0;
  double service_seconds_ = 0;
  double concurrency_ = 0;
  double work_ = 1;
  double long_run_weight_ = 0, long_run_seconds_ = 0,
         long_run_work_ = 1;     // see `recent_requests::long_run_service_time`
  time_point latest_arrival_{};  // of any request in the averages
  time_point updated_at_{};
};

}  // namespace troupe::admission
