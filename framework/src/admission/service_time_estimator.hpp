// Estimates a service's mean service time and queue delay on the server, for the load reports sent to
// callers.
//
// Service time is the time for which a request occupies a worker. Time that a handler spends suspended in an
// await does not count, because it occupies no worker then. If more requests are running than there are
// workers, they share the workers' time. The estimate therefore does not grow with the queue. The caller's
// load balancer multiplies it by the expected queue length.
//
// The estimate is a decaying mean over about the last 20 requests, plus the time that running requests have
// used since any handler last suspended or finished. A server that slows down thus reports the slowdown
// before the slow requests finish, and the estimate of a stuck server keeps rising. A single stuck request
// among healthy ones adds only one sample, capped at `max_outlier_ratio` times the mean.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::admission {

class service_time_estimator {
 public:
  /// `workers` is the number of requests that can run at once without slowing each other down. It must be at
  /// least 1.
  explicit service_time_estimator(std::uint32_t workers = 1) : workers_(workers) {}

  /// Records that a request's handler starts running after the request was queued for `wait`.
  void on_start(duration wait, time_point now);
  /// Records that a handler suspends to await something, after running uninterrupted for `turn_time`.
  void on_suspend(duration turn_time, time_point now);
  /// Forgets the work since the last completed request, so that it is not charged to the next one.
  void discard_pending_work() { pending_work_ = 0; }
  /// Records that a suspended handler starts running again.
  void on_resume(time_point now);
  /// Records that a request completes. `turn_time` is how long its handler ran since it started or last
  /// resumed.
  void on_finish(duration turn_time, time_point now);
  /// Records that the running request has opened a response stream. The request counts as completed, although
  /// its handler keeps running. From now on, call `on_suspend` whenever that handler stops running, even when
  /// it returns.
  void on_stream_open(time_point now);
  /// Records that a started request will never complete.
  void on_abandon(time_point now);

  /// The estimates that go into a load report.
  struct snapshot {
    duration queue_delay{0}, service_time{0}, service_age{0};
    std::uint32_t suspended = 0;
  };
  snapshot read(time_point now) const {
    return {queue_delay(now), service_time(now), service_age(now), started_requests().suspended};
  }

  /// Returns the mean worker time of about the last `window_requests` requests, or 0 before the first one
  /// completes.
  duration service_time(time_point now) const;
  /// Returns the age of the service time estimate, which is the time since a request last ran.
  duration service_age(time_point now) const;
  /// Returns the mean queue delay of about the last ten requests. It decays to 0 while the service is idle.
  duration queue_delay(time_point now) const;

  /// The number of requests that have started but not completed, and how many of them are suspended.
  struct started_counts {
    std::uint32_t total = 0, suspended = 0;
  };
  started_counts started_requests() const {
    return {started_, started_ > running_ ? started_ - running_ : 0};
  }

 private:
  /// The approximate number of recent requests over which the service time is averaged. The relative error of
  /// that mean is about 1 / sqrt(2 * window_requests).
  static constexpr double window_requests = 20;
  /// The time constant with which old samples decay, so that they are forgotten even if requests are rare.
  static constexpr double window_seconds = 2;
  static constexpr double queue_delay_window = 10;
  static constexpr double max_outlier_ratio = 8;
  /// A process that has just started is unusually slow. So until this many requests have completed, a much
  /// faster request causes the service times recorded before it to be scaled down.
  static constexpr double warmup_requests = 4;

  double unfinished_work(time_point now) const;
  double worker_seconds(duration turn_time) const;
  void end_turn(time_point now);
  void add_sample(double work, time_point now);

  std::uint32_t workers_;
  std::uint32_t started_ = 0;    // requests that have started but not completed
  std::uint32_t running_ = 0;    // started requests whose handler is running, not suspended
  time_point last_activity_{};   // when a handler last stopped running, or an idle period last ended
  time_point last_sample_at_{};  // when a request last completed
  double pending_work_ = 0;      // worker seconds used before handlers suspended; joins the next sample
  /// Seconds of worker time used by requests; decays with each completion and with time.
  double total_work_ = 0;
  double completed_ = 0;         // completed requests; decays like `total_work_`
  double mean_queue_delay_ = 0;  // seconds
};

}  // namespace troupe::admission
