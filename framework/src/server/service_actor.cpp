#include "server/service_actor.hpp"

#include <utility>
#include <variant>

#include "net/event_loop.hpp"
#include "os/fatal.hpp"
#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe::server {

namespace {

// After starting requests for this long, the actor yields, so that other actors on the thread can run and
// newly arrived requests can enter the request queue.
constexpr duration max_turn_duration = 1ms;

using queued_request = std::unique_ptr<runtime::queued_request, runtime::request_returner>;

}  // namespace

service_actor::service_actor(handler_factory make_handler, const admission::options& options,
                             service_shared_state& shared_state, std::shared_ptr<runtime::run_queue> queue,
                             net::event_loop* loop)
    : make_handler_(std::move(make_handler)),
      shared_state_(shared_state),
      queue_(std::move(queue)),
      loop_(loop),
      requests_(options) {}

void service_actor::begin() {
  const runtime::run_queue::scope queue_scope(queue_);
  handler_ = make_handler_();
  finish_step();
  queue_->set_active(false);
  queue_->items().open(make_waker());
}

void service_actor::turn() {
  const runtime::run_queue::scope queue_scope(queue_);
  queue_->set_active(true);
  queue_->items().take(batch_);
  auto now = runtime::now();
  for (auto& item : batch_) now = resume_item(item, now);
  const auto turn_end = now + max_turn_duration;
  for (auto& item : batch_)
    if (auto* const queued = std::get_if<queued_request>(&item))
      add_to_queue(request_ptr(static_cast<incoming_request*>(queued->release())), now);
  batch_.clear();
  while (!requests_.empty()) {
    now = start_next(now);
    if (now >= turn_end || now < requests_.next_start()) break;
  }
  const bool can_continue = !requests_.empty() && now >= requests_.next_start();
  queue_->set_active(can_continue);
  if (can_continue) {
    request_turn();
  } else if (!requests_.empty() && wake_at_ != requests_.next_start()) {
    wake_at_ = requests_.next_start();
    handler_->wake_after(wake_at_ - now);
  }
  if (loop_ != nullptr) loop_->flush();
}

void service_actor::finish_step() {
  // A forked child must not continue: it would execute the queued requests a second time and, on the event
  // loop, use its parent's sockets.
  if (!process_.is_same_process())
    os::exit_with(
        "exiting because a forked child process returned from a handler; the child must call exec or _exit");
  queue_->count_step();
}

time_point service_actor::resume_item(runtime::run_queue::item& item, time_point now) {
  if (std::holds_alternative<queued_request>(item)) return now;
  try {
    runtime::run_queue::run_continuation(item);
  } catch (...) {
    handler_->caught();
  }
  finish_step();
  const auto after = runtime::now();
  requests_.record_resumed_work(after - now);
  handler_->reap(now, after);
  return after;
}

void service_actor::add_to_queue(request_ptr request, time_point now) {
  if (free_ids_.empty()) {
    free_ids_.push_back(static_cast<std::uint32_t>(waiting_.size()));
    waiting_.emplace_back();
  }
  const auto id = free_ids_.back();
  free_ids_.pop_back();
  waiting_[id] = std::move(request);
  requests_.push(waiting_[id]->as_queued(id), now);
}

request_ptr service_actor::take_waiting(std::uint32_t id) {
  free_ids_.push_back(id);
  return std::move(waiting_[id]);
}

time_point service_actor::start_next(time_point now) {
  const auto next = requests_.pop(now, rejected_);
  if (now <= requests_.congested_until())
    shared_state_.congested_until.store(requests_.congested_until(), std::memory_order_relaxed);
  // Each request is dropped at the end of its iteration. That hands it back to the server actor, which sends
  // the response.
  for (const auto& rejected : rejected_) {
    const auto request = take_waiting(rejected.id);
    if (now >= request->deadline())
      request->expire();
    else
      request->reject(rejected.rejection);
  }
  rejected_.clear();
  if (auto request = next ? take_waiting(*next) : nullptr; request && request->try_start(&requests_, now))
    now = handler_->start(std::move(request));
  finish_step();
  return now;
}

void service_actor::on_exit() {
  const runtime::run_queue::scope queue_scope(queue_);
  // The order matters: first fail the queued requests as not executed, then destroy the suspended handlers.
  waiting_.clear();
  auto undelivered = queue_->items().close();
  undelivered.clear();
  batch_.clear();
  handler_.reset();
  if (loop_ != nullptr) loop_->flush();
}

}  // namespace troupe::server
