#include "runtime/run_queue.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

#include "net/event_loop.hpp"
#include "runtime/clock.hpp"

namespace troupe::runtime {

namespace {

// The queue of the actor that is running on this thread, if any.
thread_local std::shared_ptr<run_queue> current_queue;

}  // namespace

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
  // Queue the callbacks instead of running them here, so that each one is an item of its own.
  while (!timers_.empty() && timers_.begin()->first.first <= current)
    run_queue::current()->post(std::move(timers_.extract(timers_.begin()).mapped()));
  request_wake_up(current);
}

std::shared_ptr<run_queue> run_queue::make(net::event_loop& loop) {
  auto queue = std::make_shared<run_queue>(loop.index());
  queue->timers_.set_scheduler(
      [&loop, owner = std::weak_ptr(queue)](duration delay, std::function<void()> callback) {
        loop.post_at(now() + delay, [owner, callback = std::move(callback)]() mutable {
          if (const auto alive = owner.lock()) alive->post(std::move(callback));
        });
      });
  return queue;
}

void run_queue::run(observer& actor) {
  using request_item = std::unique_ptr<queued_request, request_returner>;
  inbox_.take(batch_);
  if (batch_.empty()) return;
  actor.on_batch();
  for (auto& entry : batch_) {
    if (std::holds_alternative<request_item>(entry)) continue;
    try {
      run_continuation(entry);
    } catch (...) {
      actor.on_exception();
    }
    actor.on_step();
  }
  for (auto& entry : batch_)
    if (auto* const request = std::get_if<request_item>(&entry)) actor.on_request(std::move(*request));
  batch_.clear();
}

void run_queue::close() {
  inbox_.close().clear();
  batch_.clear();
}

const std::shared_ptr<run_queue>& run_queue::current() { return current_queue; }

const std::shared_ptr<run_queue>& run_queue::require_current(const char* operation) {
  if (current_queue) return current_queue;
  throw std::logic_error(std::string(operation) + " was used outside of a service; use it in a handler");
}

run_queue::scope::scope(std::shared_ptr<run_queue> self)
    : previous_(std::exchange(current_queue, std::move(self))) {}

run_queue::scope::~scope() { current_queue = std::move(previous_); }

}  // namespace troupe::runtime
