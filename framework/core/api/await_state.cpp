#include <troupe/detail/api/await_state.hpp>
#include <troupe/timer.hpp>

#include "actors/run_queue.hpp"

namespace troupe::detail {

namespace {

constinit thread_local abandonment* current_abandonment = nullptr;

}  // namespace

const std::shared_ptr<runtime::run_queue>& current_queue(const char* operation) {
  return runtime::run_queue::require_current(operation);
}

bool is_current_queue(const runtime::run_queue& queue) {
  return runtime::run_queue::current().get() == &queue;
}

void post_to(runtime::run_queue& queue, std::function<void()> continuation) {
  queue.post(std::move(continuation));
}

std::function<void()> lazy_resumable::suspend(awaiting_coroutine waiter) {
  await_state_ = std::make_shared<await_state<std::monostate>>(std::monostate());
  suspend_interruptibly(await_state_, waiter);
  return [state = await_state_] { state->resume(); };
}

sleep_awaiter::~sleep_awaiter() {
  if (queue_) queue_->timers().cancel(timer_);
}

void sleep_awaiter::await_suspend(awaiting_coroutine waiter) {
  queue_ = current_queue("sleep()");
  timer_ = queue_->timers().add(delay_, suspend(waiter));
}

abandonment::abandonment() : outer_(std::exchange(current_abandonment, this)) {}
abandonment::~abandonment() { current_abandonment = outer_; }

abandonment::job_link::~job_link() {
  if (current_abandonment == nullptr) return;
  auto& permits = current_abandonment->permits_;
  if (!permits) permits = std::make_shared<std::vector<std::shared_ptr<const void>>>();
  *inherited = permits;
}

void abandonment::release(std::shared_ptr<const void> permit) {
  if (current_abandonment != nullptr && current_abandonment->permits_)
    current_abandonment->permits_->push_back(std::move(permit));
}

}  // namespace troupe::detail
