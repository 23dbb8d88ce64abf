#include "api/cancellation_scope.hpp"

#include <mutex>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe {

namespace {

/// Appends `operation`, after checking two older entries and removing them if they have finished. This keeps
/// the list short even if a handler runs indefinitely.
template <class List>
void append_and_prune(List& operations, typename List::value_type operation) {
  for (int i = 0; i < 2 && !operations.empty(); ++i) {
    if (operations.front().expired())
      operations.pop_front();
    else
      operations.splice(operations.end(), operations, operations.begin());
  }
  operations.push_back(std::move(operation));
}

}  // namespace

void cancellation_scope::add(const router::call_ptr& call, const std::shared_ptr<router::channel>& channel) {
  const std::lock_guard lock(mutex_);
  append_and_prune(calls_, {call, channel});
}

void cancellation_scope::add(std::weak_ptr<detail::suspension> wait) {
  const std::lock_guard lock(mutex_);
  append_and_prune(waits_, std::move(wait));
}

void cancellation_scope::clear() {
  const std::lock_guard lock(mutex_);
  calls_.clear();
  waits_.clear();
}

void cancellation_scope::interrupt_waits() {
  const std::lock_guard lock(mutex_);
  for (auto& wait : waits_)
    queue_->post([wait = std::move(wait)] {
      if (const auto suspended = wait.lock()) suspended->interrupt();
    });
  waits_.clear();
}

void cancellation_scope::on_cancelled(const server::incoming_request& request) {
  interrupt_waits();
  // If the caller timed out, leave the downstream calls to expire at the deadline that they inherited. Load
  // balancing then counts a timeout against each slow replica, whereas a cancelled call is not counted.
  if (request.head.has_caller_timed_out(runtime::now())) return;
  const std::lock_guard lock(mutex_);
  for (const auto& tracked : calls_)
    if (auto call = tracked.call.lock()) tracked.channel->cancel(std::move(call));
  calls_.clear();
}

}  // namespace troupe
