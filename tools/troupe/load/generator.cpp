#include "generator.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include <sys/prctl.h>

namespace troupe::load {

struct generator_state : std::enable_shared_from_this<generator_state> {
  generator_state(plan load_plan, call_starter starter, time_point start_time)
      : start_call(std::move(starter)),
        is_closed_loop(!load_plan.scheduled_time),
        batch_interval(load_plan.batch_interval),
        calls(std::move(load_plan), start_time) {}

  void run() {
    // Use a timer slack of 1 ns. The default would add 50 us to each sleep, and so to each call's latency.
    ::prctl(PR_SET_TIMERSLACK, 1);
    std::unique_lock lock(mutex);
    while (!calls.is_stopped()) {
      const auto now = runtime::now();
      const auto wakeup = std::max(calls.next_due(), last_send + batch_interval);
      is_blocked = wakeup == never;
      if (is_blocked)
        unblocked.wait(lock);
      else if (now < wakeup)
        unblocked.wait_for(lock, wakeup - now);
      else if (is_sending)
        unblocked.wait_for(lock, batch_interval);
      else if (is_closed_loop)
        return send_due(lock, now);  // The responses start all further calls.
      else
        send_due(lock, now);
    }
  }

  /// An open loop sends only the calls that were due at `now`, so that it returns even if it cannot keep up.
  void send_due(std::unique_lock<std::mutex>& lock, time_point now) {
    is_sending = true;
    while (const auto call = calls.start_call(is_closed_loop ? runtime::now() : now)) {
      last_send = now;
      lock.unlock();
      start_call(call->number, {shared_from_this(), *call});
      lock.lock();
    }
    is_sending = false;
    notify();
  }

  void complete(ticket call, const outcome& call_outcome, time_point now) {
    std::unique_lock lock(mutex);
    calls.complete_call(call, now, call_outcome);
    if (!is_sending && (is_closed_loop || batch_interval > 0ns)) send_due(lock, now);
    notify();
  }

  /// Wakes a thread only if it has something to do, because a wakeup costs more CPU time than a call.
  void notify() {
    if (calls.is_stopped() || (calls.next_due() != never && std::exchange(is_blocked, false)))
      unblocked.notify_one();
    if (is_idle()) finished.notify_all();
  }

  bool is_idle() const { return calls.is_finished() && !is_sending; }

  const call_starter start_call;
  const bool is_closed_loop;
  const duration batch_interval;
  std::mutex mutex;                   // Guards all members below.
  std::condition_variable unblocked;  // Only the generator's thread waits for this.
  std::condition_variable finished;
  tracker calls;
  bool is_sending = false;  // True while a thread is in `send_due`.
  bool is_blocked = false;  // True while the generator's thread waits because `max_in_flight` is reached.
  time_point last_send{};
};

void completion::complete(const outcome& call_outcome) const {
  state_->complete(call_, call_outcome, runtime::now());
}

generator::generator(plan load_plan, call_starter start_call, time_point start_time)
    : state_(std::make_shared<generator_state>(std::move(load_plan), std::move(start_call), start_time)),
      thread_(&generator_state::run, state_.get()) {}

void generator::complete_call(ticket call) { state_->complete(call, {}, runtime::now()); }

void generator::stop() {
  const std::lock_guard lock(state_->mutex);
  state_->calls.stop();
  state_->notify();
}

report generator::finish(duration timeout) {
  stop();
  if (!wait_for(timeout)) {
    const std::lock_guard lock(state_->mutex);
    state_->calls.abandon_calls();
    state_->notify();
  }
  return wait();
}

report generator::wait() const {
  std::unique_lock lock(state_->mutex);
  state_->finished.wait(lock, [this] { return state_->is_idle(); });
  return state_->calls.results();
}

bool generator::wait_for(duration timeout) const {
  std::unique_lock lock(state_->mutex);
  return state_->finished.wait_for(lock, timeout, [this] { return state_->is_idle(); });
}

bool generator::is_finished() const {
  const std::lock_guard lock(state_->mutex);
  return state_->calls.is_finished();
}

call_stats generator::totals() const {
  const std::lock_guard lock(state_->mutex);
  return state_->calls.results().all;
}

summary generator::summarize(time_point from, time_point to) const {
  const std::lock_guard lock(state_->mutex);
  return state_->calls.summarize(from, to);
}

}  // namespace troupe::load
