#include <troupe/detail/api/await_state.hpp>

#include "actors/run_queue.hpp"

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

}  // namespace troupe::detail
