#include "actors/timer_table.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "actors/clock.hpp"
#include "actors/run_queue.hpp"

namespace troupe::runtime {

timer_table::id timer_table::add(duration delay, std::function<void()> callback) {
  if (!schedule_) throw std::logic_error("this run queue has no timers; create it with run_queue::make");
  const auto current = now();
  const id timer{current + std::clamp<duration>(delay, duration::zero(), never - current), next_sequence_++};
  timers_.emplace(timer, std::move(callback));
  request_wake_up(current);
  return timer;
}

void timer_table::request_wake_up(time_point current) {
  if (timers_.empty()) return;
  const auto due = timers_.begin()->first.first;
  if (due == never || (!requested_wake_ups_.empty() && *requested_wake_ups_.begin() <= due)) return;
  requested_wake_ups_.insert(due);
  // The callback runs on the table's run queue, which owns the table.
  schedule_(std::min<duration>(due - current, 24h), [this, due] { on_wake_up(due); });
}

void timer_table::on_wake_up(time_point requested_for) {
  requested_wake_ups_.erase(requested_for);
  const auto current = now();
  // Queue the callbacks instead of running them here, so that each one is a turn of its own.
  while (!timers_.empty() && timers_.begin()->first.first <= current)
    run_queue::current()->post(std::move(timers_.extract(timers_.begin()).mapped()));
  request_wake_up(current);
}

}  // namespace troupe::runtime
