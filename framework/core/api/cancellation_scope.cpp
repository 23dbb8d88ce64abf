#include "api/cancellation_scope.hpp"

#include <mutex>
#include <utility>

#include <troupe/context.hpp>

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

cancellation_observer::~cancellation_observer() {
  if (queue_) queue_->timers().cancel(timer_);
}

void cancellation_observer::set_alarm(time_point due) {
  if (queue_) queue_->timers().cancel(timer_);
  queue_ = runtime::run_queue::current();
  timer_ = queue_->timers().add(due - runtime::now(), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->on_alarm();
  });
}

void observe_cancellation(const context& ctx, std::weak_ptr<cancellation_observer> observer) {
  auto& scope = detail::context_access::cancellation(ctx);
  scope.add(std::move(observer));
  if (detail::context_access::is_cancelled(ctx)) scope.interrupt_waits();
}

/// Requests a stop at a cancellation, at the deadline, or when it is destroyed.
class cancellation_scope::job_stop final : public cancellation_observer {
 public:
  explicit job_stop(const context& ctx) : ctx_(ctx) {}
  ~job_stop() override { source.request_stop(); }

  void on_cancelled() override { source.request_stop(); }
  // The deadline may have moved, as when a stream opens.
  void on_alarm() override {
    const auto deadline = detail::context_access::deadline(ctx_);
    if (deadline <= runtime::now() || detail::context_access::is_cancelled(ctx_))
      source.request_stop();
    else if (deadline != never)
      set_alarm(deadline);
  }

  std::stop_source source;

 private:
  const context& ctx_;
};

std::stop_token cancellation_scope::stop_token(const context& ctx) {
  if (!job_stop_) {
    job_stop_ = std::make_shared<job_stop>(ctx);
    observe_cancellation(ctx, job_stop_);
    job_stop_->on_alarm();
  }
  return job_stop_->source.get_token();
}

void cancellation_scope::add(std::weak_ptr<cancellation_observer> observer) {
  const std::lock_guard lock(mutex_);
  append_and_prune(observers_, std::move(observer));
}

void cancellation_scope::add(const router::call_ptr& call, const std::shared_ptr<router::channel>& channel) {
  const std::lock_guard lock(mutex_);
  append_and_prune(calls_, {call, channel});
}

void cancellation_scope::add(std::weak_ptr<detail::suspension> wait) {
  const std::lock_guard lock(mutex_);
  append_and_prune(waits_, std::move(wait));
}

void cancellation_scope::clear() {
  stop_jobs();
  const std::lock_guard lock(mutex_);
  observers_.clear();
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
  for (auto& observer : observers_)
    queue_->post([observer = std::move(observer)] {
      if (const auto alive = observer.lock()) alive->on_cancelled();
    });
  observers_.clear();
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
