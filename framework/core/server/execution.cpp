#include "server/execution.hpp"

#include <utility>

#include "server/service_queue.hpp"

namespace troupe::server {

void execution::start(queue_consumer consumer, time_point now) {
  consumer_ = consumer;
  started_at_ = now;
  queued_ = std::max(now - head_.arrived - head_.injected_delay, duration::zero());
  set_running(true);
}

void execution::complete(time_point run_start, time_point now) {
  executing_ += now - run_start;
  completed_at_ = now;
  set_running(false);
}

admission::queued_request execution::as_waiter(time_point now) const {
  auto entry = head_.as_queued();
  // Services share the thread pools, and `hosted_method::number` is unique only within a service.
  entry.method = static_cast<std::uint32_t>(head_.method->hash);
  entry.is_ordered_by_chain = false;
  entry.arrived = now;
  entry.chain_age = now - head_.chain_start();
  if (consumer_.queue != nullptr) entry.max_queue_delay = consumer_.queue->options().max_queue_delay;
  return entry;
}

void execution::begin_wait(time_point now) {
  if (open_waits_++ == 0) waiting_since_ = now;
  set_running(false);
}

void execution::end_wait(time_point now) {
  if (--open_waits_ > 0 || is_complete()) return;
  queued_ += std::max(now - waiting_since_, duration::zero());
  set_running(true);
}

void execution::set_running(bool is_running) {
  if (std::exchange(is_running_, is_running) != is_running)
    head_.service_state->running.fetch_add(is_running ? 1 : -1, std::memory_order_relaxed);
}

}  // namespace troupe::server
