#include <troupe/timer.hpp>

#include "actors/run_queue.hpp"

namespace troupe::detail {

sleep_awaiter::~sleep_awaiter() {
  if (queue_) queue_->timers().cancel(timer_);
}

void sleep_awaiter::await_suspend(awaiting_coroutine waiter) {
  queue_ = current_queue("sleep()");
  timer_ = queue_->timers().add(delay_, suspend(waiter));
}

}  // namespace troupe::detail
