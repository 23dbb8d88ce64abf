#include "admission/request_times.hpp"

#include <algorithm>

#include "base/rpc/freshness.hpp"

namespace troupe::admission {

void request_times::record(const rpc::time_spent& spent, double concurrency, bool failed, time_point now,
                           float work) {
  const double latency = to_seconds(spent.total());
  const double average = (queue_seconds_ + service_seconds_) * std::max(1., work / work_);
  if (failed && (samples_ == 0 || latency < average)) return;

  // A request that others have overtaken is a poor guide to the next one. It may be an undeclared long poll,
  // or wait for a lock that few requests need. Limit its effect, and ignore it if it is far behind.
  const time_point arrived = now - spent.total();
  if (samples_ > 0 && to_seconds(latest_arrival_ - arrived) > rpc::measurement_lifetime()) return;
  const double since_previous = samples_ > 0 ? std::max(to_seconds(now - updated_at_), 0.) : latency;
  const double cap = std::max(rpc::max_outlier_ratio * average, since_previous);
  const double scale = latency > cap ? cap / latency : 1;

  // Callers multiply the averages by the requests in flight, so more of them need a longer window.
  const double window = 1. * rpc::latency_window * std::max(concurrency, 1.);
  // An idle replica forgets faster than its callers, so that the first call that tries it again decides.
  const double memory = rpc::measurement_lifetime(samples_) / 3 + latency;
  weight_ = 1 + std::min(weight_, window - 1) * rpc::freshness(since_previous - latency, memory);
  samples_ = std::min(samples_ + 1, rpc::latency_window);
  latest_arrival_ = std::max(latest_arrival_, arrived);
  queue_seconds_ += (scale * to_seconds(spent.queued) - queue_seconds_) / weight_;
  service_seconds_ += (scale * to_seconds(spent.in_handler()) - service_seconds_) / weight_;
  concurrency_ += (concurrency - concurrency_) / weight_;
  work_ += (work - work_) / weight_;
  updated_at_ = std::max(updated_at_, now);
  record_long_run_time(to_seconds(spent.in_handler()), work, window);
}

void request_times::record_long_run_time(double seconds, double work, double window) {
  if (const double cap = rpc::max_outlier_ratio * long_run_seconds_; seconds > cap && has_long_run_time())
    seconds = std::min(seconds, cap * std::max(1., work / long_run_work_));
  long_run_weight_ = 1 + std::min(long_run_weight_, window - 1);
  long_run_seconds_ += (seconds - long_run_seconds_) / long_run_weight_;
  long_run_work_ += (work - long_run_work_) / long_run_weight_;
}

rpc::recent_requests request_times::scaled_averages(double factor, time_point now) const {
  if (weight_ == 0) return {};
  return {
      .queue_delay = from_seconds(factor * queue_seconds_),
      .service_time = from_seconds(factor * service_seconds_),
      .concurrency = static_cast<float>(factor * concurrency_),
      .age = std::max(now - updated_at_, duration::zero()),
      .long_run_service_time = from_seconds(has_long_run_time() ? long_run_seconds_ / long_run_work_ : 0)};
}

}  // namespace troupe::admission
