#include "server/service_actor.hpp"

#include <utility>
#include <variant>

#include "net/event_loop.hpp"
#include "os/fatal.hpp"
#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe::server {

namespace {

// How long a turn starts new requests. Then other actors on its thread run, and new arrivals are taken.
constexpr duration turn_lasts = 1ms;

using queued_request = std::unique_ptr<runtime::queued_request, runtime::hand_back>;

}  // namespace

service_actor::service_actor(caf::actor_config& config, caf::execution_unit* where,
                             request_handler_factory make, const admission::options& options,
                             service_shared_state& gauges, std::shared_ptr<runtime::run_queue> queue,
                             net::event_loop* loop)
    : runtime::pinned_actor(config, where),
      make_(std::move(make)),
      shared_state_(gauges),
      queue_(std::move(queue)),
      loop_(loop),
      requests_(options) {}

void service_actor::begin() {
  const runtime::run_queue::scope here(queue_);
  handler_ = make_();
  finish_step();
  queue_->set_active(false);
  queue_->items().open(waker());
}

void service_actor::turn() {
  const runtime::run_queue::scope here(queue_);
  queue_->set_active(true);
  queue_->items().take(taken_);
  auto now = runtime::now();
  for (auto& what : taken_) now = resume_item(what, now);
  const auto until = now + turn_lasts;
  for (auto& item : taken_)
    if (auto* const queued = std::get_if<queued_request>(&item))
      add_to_queue(request_ptr(static_cast<incoming_request*>(queued->release())), now);
  taken_.clear();
  while (!requests_.empty()) {
    now = start_next(now);
    if (now >= until || now < requests_.next_start()) break;
  }
  const bool can_continue = !requests_.empty() && now >= requests_.next_start();
  queue_->set_active(can_continue);
  if (can_continue) {
    turn_again();
  } else if (!requests_.empty() && wake_at_ != requests_.next_start()) {
    wake_at_ = requests_.next_start();
    handler_->wake_after(wake_at_ - now);
  }
  if (loop_ != nullptr) loop_->flush();
}

void service_actor::finish_step() {
  // The child would run further requests a second time, and on the event loop it would use its parent's
  // sockets.
  if (!process_.is_here())
    os::exit_with("a forked child returned from a handler, so it exits; end the child with exec or _exit");
  queue_->count_step();
}

time_point service_actor::resume_item(runtime::run_queue::item& what, time_point now) {
  if (std::holds_alternative<queued_request>(what)) return now;
  shared_state_.times.resumed(now);
  try {
    runtime::run_queue::go_on(what);
  } catch (...) {
    handler_->caught();
  }
  finish_step();
  const auto after = runtime::now();
  requests_.record_resumed_work(after - now);
  if (!handler_->reap(now, after)) shared_state_.times.suspended(after - now, after);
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
  // Dropping a request hands it back to the server, which sends its response.
  for (const auto& rejected : rejected_) {
    const auto request = take_waiting(rejected.id);
    if (now >= request->deadline())
      request->expire();
    else
      request->reject(rejected.rejection);
  }
  rejected_.clear();
  if (auto request = next ? take_waiting(*next) : nullptr; request && request->take_turn(&requests_, now))
    now = handler_->start(std::move(request));
  finish_step();
  return now;
}

void service_actor::on_exit() {
  const runtime::run_queue::scope here(queue_);
  // In this order: requests that wait go back unexecuted, then those that were begun are given up.
  waiting_.clear();
  auto waiting = queue_->items().close();
  waiting.clear();
  taken_.clear();
  handler_.reset();
  if (loop_ != nullptr) loop_->flush();
}

}  // namespace troupe::server
