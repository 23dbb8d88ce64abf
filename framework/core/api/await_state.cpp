#include <troupe/combinators.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/timer.hpp>

#include "api/lasting_waits.hpp"
#include "runtime/run_queue.hpp"
#include "server/incoming_request.hpp"

namespace troupe::detail {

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

void lazy_resumable::interrupt() const { std::shared_ptr(await_state_)->interrupt(); }

sleep_awaiter::~sleep_awaiter() {
  if (queue_) queue_->timers().cancel(timer_);
}

void sleep_awaiter::await_suspend(awaiting_coroutine waiter) {
  queue_ = current_queue("sleep()");
  // A long poll may sleep in a loop, and must not take an item for a caller that has left.
  if (const auto* const ctx = waiter.cancellation;
      may_write(ctx) && !context_access::request(*ctx).head.method->is_long_poll) {
    waiter.cancellation = nullptr;
    last_resort_ = give_up_if_overdue(*ctx, "a sleep", nullptr, [this] { interrupt(); });
  }
  timer_ = queue_->timers().add(delay_, suspend(waiter));
}

task<> wait_out(duration delay) {
  co_await detach_from_cancellation();
  co_await sleep(delay);
}

}  // namespace troupe::detail
