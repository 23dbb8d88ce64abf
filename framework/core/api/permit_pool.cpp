#include <memory>
#include <stdexcept>
#include <utility>

#include <troupe/synchronization.hpp>

#include "runtime/run_queue.hpp"

namespace troupe::detail {

permit_pool::~permit_pool() {
  for (const auto& queued : waiters_) queued->is_queued = false;
}

bool permit_pool::try_acquire() {
  if (unlimited_) return true;
  if (available_ == 0) return false;
  --available_;
  return true;
}

void permit_pool::release() {
  if (waiters_.empty())
    ++available_;
  else
    wake(waiters_.begin()).has_permit = true;
}

void permit_pool::set_unlimited(bool unlimited) {
  unlimited_ = unlimited;
  if (unlimited_) wake_all();
}

bool permit_pool::wake_one() {
  if (waiters_.empty()) return false;
  wake(waiters_.begin());
  return true;
}

void permit_pool::wake_all() {
  while (wake_one()) continue;
}

std::uint32_t permit_pool::wake_sharers() {
  std::uint32_t count = 0;
  for (auto next = waiters_.begin(); next != waiters_.end();)
    if (const auto position = next++; (*position)->can_share) wake(position), ++count;
  return count;
}

permit_pool::waiter& permit_pool::wake(waiter_list::iterator position) {
  const auto& queue = runtime::run_queue::require_current("an async_event or async_channel");
  if ((*position)->actor != queue.get())
    throw std::logic_error(
        "two service objects use one async_event or async_channel; give each its own, and signal another "
        "service with a call or a oneshot");
  auto woken = std::move(*position);
  waiters_.erase(position);
  woken->is_queued = false;
  queue->post([woken] { woken->resume(); });
  return *woken;  // The waiter's `permit_awaiter` keeps it alive.
}

permit_awaiter::~permit_awaiter() {
  if (!waiter_) return;
  waiter_->abandon();
  if (waiter_->is_queued) pool_->waiters_.erase(position_);
  if (waiter_->has_permit) pool_->release();
}

void permit_awaiter::await_suspend(awaiting_coroutine coroutine) {
  const auto& queue = runtime::run_queue::require_current("an async_event or async_channel");
  waiter_ = std::make_shared<permit_pool::waiter>();
  waiter_->actor = queue.get();
  waiter_->can_share = can_share_;
  auto& waiters = pool_->waiters_;
  position_ = waiters.insert(entry_ == queue_end::front ? waiters.begin() : waiters.end(), waiter_);
  suspend_interruptibly(waiter_, coroutine);
}

void permit_awaiter::await_resume() {
  if (!waiter_) return;
  waiter_->throw_if_interrupted();
  waiter_->has_permit = false;
}

}  // namespace troupe::detail

troupe::async_event::async_event() : waiters_(std::make_shared<detail::permit_pool>(0)) {}
