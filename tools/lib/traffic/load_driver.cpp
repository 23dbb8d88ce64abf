#include "load_driver.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include <sys/prctl.h>

#include "runtime/clock.hpp"

namespace troupe::traffic {

namespace {

/// Runs one load test. Two threads start calls that are due: the thread that called `run`, when its timer
/// expires, and the event loop thread, whenever it delivers a response.
class load_driver {
 public:
  explicit load_driver(const plan& load_plan) : plan_(load_plan) { schedule_next(); }

  result<load_result> run(const std::function<bool(std::uint64_t, std::uint64_t)>& should_continue) {
    // Use a timer slack of 1 ns. The default would add 50 us to each sleep, and so to each call's latency.
    ::prctl(PR_SET_TIMERSLACK, 1);
    std::unique_lock lock(mutex_);
    for (auto next_poll = start_time_; !stopping_ || in_flight_ + sending_threads_ > 0;) {
      const auto now = runtime::now();
      if (now >= next_poll) {
        next_poll = now + 100ms;
        const auto calls = result_.all.calls, errors = result_.all.errors;
        lock.unlock();  // The callback may block on a slow terminal.
        const bool keep_running = should_continue(calls, errors);
        lock.lock();
        stopping_ = stopping_ || !keep_running;
      } else if (has_capacity() && now >= next_wakeup()) {
        send_due(lock, now);
      } else {
        changed_.wait_for(lock, (has_capacity() ? std::min(next_wakeup(), next_poll) : next_poll) - now);
      }
    }
    if (failure_) return *failure_;
    return std::move(result_);
  }

 private:
  bool has_capacity() const { return !stopping_ && in_flight_ < plan_.max_in_flight; }
  /// Returns the time at which the thread in `run` should next wake up to send calls. Wakeups are at least
  /// 100 us apart, because at high rates one wakeup per call would cost more CPU time than the calls
  /// themselves.
  time_point next_wakeup() const { return std::max(next_due_, last_send_ + 100us); }

  void schedule_next() {
    stopping_ = measured_calls_ == plan_.max_calls;
    if (stopping_ || !plan_.scheduled_time) return;
    next_due_ = start_time_ + plan_.scheduled_time(started_calls_);
    stopping_ = next_due_ - warm_up_end_ >= plan_.max_duration;
    if (stopping_) result_.elapsed = std::max(result_.elapsed, plan_.max_duration);
  }

  void send_due(std::unique_lock<std::mutex>& lock, time_point now) {
    ++sending_threads_;
    while (send_next(lock, now)) last_send_ = std::max(last_send_, now);
    --sending_threads_;
  }

  bool send_next(std::unique_lock<std::mutex>& lock, time_point now) {
    if (!has_capacity()) return false;
    if (!plan_.scheduled_time) now = runtime::now();
    const auto due = plan_.scheduled_time ? next_due_ : now;
    stopping_ = stopping_ || due - warm_up_end_ >= plan_.max_duration;
    if (stopping_ || due > now) return false;
    const auto number = started_calls_++;
    auto next_call = plan_.make_call(number);
    if (!next_call) {
      failure_ = next_call.error();
      stopping_ = true;
      return false;
    }
    ++in_flight_;
    if (due >= warm_up_end_) {
      ++measured_calls_;
      result_.schedule_lag.add(now - due);
    }
    schedule_next();
    lock.unlock();
    std::move(*next_call).then([this, number, due](const any_response& reply) {
      on_response(number, due, reply);
    });
    lock.lock();
    return true;
  }

  void on_response(std::uint64_t number, time_point due, const any_response& reply) {
    const auto now = runtime::now();
    std::unique_lock lock(mutex_);
    if (due >= warm_up_end_) record_response(reply, due, now);
    if (plan_.on_complete) plan_.on_complete(number, reply);
    const bool was_full = !has_capacity();
    --in_flight_;
    send_due(lock, now);
    if (stopping_ || (was_full && has_capacity())) changed_.notify_one();
  }

  void record_response(const any_response& reply, time_point due, time_point now) {
    const auto status = reply ? code::ok : reply.error().code;
    result_.all.add(status, now - due);
    result_.by_replica[reply.replica()].add(status, now - due);
    result_.elapsed = std::max(result_.elapsed, now - warm_up_end_);
    if (!reply && !result_.first_errors.contains(status))
      result_.first_errors[status] = reply.error().explain();
  }

  const plan& plan_;
  const time_point start_time_ = runtime::now();
  const time_point warm_up_end_ = start_time_ + plan_.warm_up;
  std::mutex mutex_;  // Guards all members below.
  std::condition_variable changed_;
  time_point next_due_ = start_time_;
  std::uint64_t started_calls_ = 0;
  std::uint64_t measured_calls_ = 0;
  std::uint32_t in_flight_ = 0;
  unsigned sending_threads_ = 0;
  time_point last_send_{};
  bool stopping_ = false;
  std::optional<error> failure_;
  load_result result_;
};

}  // namespace

result<load_result> run_load(const plan& load_plan,
                             const std::function<bool(std::uint64_t, std::uint64_t)>& should_continue) {
  return load_driver(load_plan).run(should_continue);
}

}  // namespace troupe::traffic
