#include "admission/service_time_estimator.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::admission {

/// Returns the worker time, in seconds, that running handlers have used since any handler last finished or
/// suspended.
double service_time_estimator::unfinished_work(time_point now) const {
  return now > last_activity_ ? std::min(running_, workers_) * to_seconds(now - last_activity_) : 0;
}

/// Returns the worker time, in seconds, of a handler that ran for `turn_time`. If more handlers are running
/// than there are workers, each gets only its share of the elapsed time.
double service_time_estimator::worker_seconds(duration turn_time) const {
  const double share = running_ > workers_ ? static_cast<double>(workers_) / running_ : 1;
  return std::max(to_seconds(turn_time), 0.) * share;
}

void service_time_estimator::on_start(duration wait, time_point now) {
  ++started_;
  on_resume(now);
  mean_queue_delay_ += (to_seconds(wait) - mean_queue_delay_) / queue_delay_window;
}

void service_time_estimator::on_resume(time_point now) {
  if (running_++ == 0) last_activity_ = std::max(last_activity_, now);
}

void service_time_estimator::on_suspend(duration turn_time, time_point now) {
  pending_work_ += worker_seconds(turn_time);
  end_turn(now);
}

void service_time_estimator::on_finish(duration turn_time, time_point now) {
  add_sample(worker_seconds(turn_time) + std::exchange(pending_work_, 0), now);
  on_abandon(now);
}

void service_time_estimator::on_stream_open(time_point now) {
  add_sample(std::exchange(pending_work_, 0), now);
  started_ -= started_ > 0;
}

void service_time_estimator::add_sample(double work, time_point now) {
  if (completed_ > 1) work = std::min(work, max_outlier_ratio * total_work_ / completed_);
  // If this sample is far below the first few, those were slowed by a cold start, so scale them down.
  if (completed_ < warmup_requests && work > 0)
    total_work_ = std::min(total_work_, max_outlier_ratio * work * completed_);
  const double elapsed = std::max(to_seconds(now - last_sample_at_), 0.);
  const double decay = (1 - 1 / window_requests) * std::exp(-elapsed / window_seconds);
  last_sample_at_ = std::max(last_sample_at_, now);
  total_work_ = total_work_ * decay + work;
  completed_ = completed_ * decay + 1;
}

void service_time_estimator::on_abandon(time_point now) {
  started_ -= started_ > 0;
  end_turn(now);
}

void service_time_estimator::end_turn(time_point now) {
  running_ -= running_ > 0;
  last_activity_ = std::max(last_activity_, now);
}

duration service_time_estimator::service_time(time_point now) const {
  if (completed_ <= 0) return duration{0};
  return from_seconds((total_work_ + unfinished_work(now)) / completed_);
}

duration service_time_estimator::queue_delay(time_point now) const {
  return from_seconds(mean_queue_delay_ * std::exp(-to_seconds(service_age(now)) / window_seconds));
}

duration service_time_estimator::service_age(time_point now) const {
  return running_ > 0 || completed_ <= 0 ? duration{0} : std::max(now - last_activity_, duration{0});
}

}  // namespace troupe::admission
