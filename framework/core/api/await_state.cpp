#include <troupe/combinators.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/timer.hpp>

#include "runtime/run_queue.hpp"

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

bool task_group::start(awaiting_coroutine waiter) {
  for (auto& member : members_) {
    member.promise->set_context(waiter.owner, waiter.cancellation);
    member.promise->set_on_done(on_done, &member);
    member.frame.resume();
    if (remaining_ == 0) return false;
  }
  waiter_ = waiter.handle;
  return true;
}

void task_group::on_done(void* member) {
  auto& finished = *static_cast<member_task*>(member);
  auto& group = *finished.group;
  if (group.remaining_ == 0) return;
  group.last_finished_ = static_cast<std::size_t>(&finished - group.members_.data());
  if (--group.remaining_ == 0) finished.promise->set_continuation(group.waiter_);
}

}  // namespace troupe::detail
