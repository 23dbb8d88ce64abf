#include "server/service_actor.hpp"

#include <utility>

#include "base/os/fatal.hpp"
#include "net/event_loop.hpp"
#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe::server {

service_actor::service_actor(handler_factory make_handler, queue_consumer requests,
                             std::shared_ptr<runtime::run_queue> queue, net::event_loop* loop)
    : make_handler_(std::move(make_handler)),
      requests_(*requests.queue),
      index_(requests.instance),
      queue_(std::move(queue)),
      loop_(loop) {}

void service_actor::begin() {
  const runtime::run_queue::scope queue_scope(queue_);
  requests_.attach(index_, [queue = queue_, wake = make_waker()] {
    queue->set_active(true);  // An instance that then gets no thread counts as stuck.
    wake();
  });
  handler_ = make_handler_();
  finish_step();
  queue_->set_active(false);
  queue_->items().open(make_waker());
}

void service_actor::run_batch() {
  const runtime::run_queue::scope queue_scope(queue_);
  queue_->set_active(true);
  now_ = runtime::now();
  queue_->run(*this);
  const bool can_continue = start_requests();
  queue_->set_active(can_continue);
  if (can_continue) request_batch();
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

void service_actor::on_step() {
  finish_step();
  const auto started = std::exchange(now_, runtime::now());
  requests_.record_resumed_work(now_ - started);
  handler_->reap(started, now_);
}

void service_actor::on_request(std::unique_ptr<runtime::queued_request, runtime::request_returner> queued) {
  request_ptr request(static_cast<incoming_request*>(queued.release()));
  (void)requests_.push(request, now_);
}

bool service_actor::start_requests() {
  // After starting requests for this long, the actor yields, so that other actors on the thread can run and
  // newly arrived requests can enter the request queue.
  constexpr duration max_batch_duration = 1ms;
  for (const auto batch_end = now_ + max_batch_duration; now_ < batch_end || requests_.empty();) {
    auto [request, retry_at] = requests_.pop(index_, now_, dropped_);
    if (!dropped_.empty()) queue_->count_step();
    dropped_.clear();  // This hands the requests back to the server actor, which sends their responses.
    if (!request) {
      if (retry_at != never && std::exchange(wake_at_, retry_at) != retry_at)
        queue_->timers().add(retry_at - now_, [] {});
      return false;
    }
    now_ = handler_->start(std::move(request));
    finish_step();
  }
  return true;
}

void service_actor::on_exit() {
  const runtime::run_queue::scope queue_scope(queue_);
  // The order matters: first fail the queued requests as not executed, then destroy the suspended handlers.
  requests_.detach(index_).clear();
  queue_->close();
  handler_.reset();
  (void)requests_.detach(index_);  // Wakes another instance, because the handlers have freed their slots.
  if (loop_ != nullptr) loop_->flush();
}

}  // namespace troupe::server
