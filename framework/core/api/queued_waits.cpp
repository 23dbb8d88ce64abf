// The waits that count as queue time: for a permit of an `async_semaphore`, and for a thread of `on_thread`
// or `on_pool`. They all wait at a `runtime::semaphore`, on behalf of the awaiting handler's request.
#include "api/queued_waits.hpp"

#include <algorithm>
#include <atomic>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include <troupe/context.hpp>
#include <troupe/offload.hpp>
#include <troupe/synchronization.hpp>

#include "api/lasting_waits.hpp"
#include "api/running_call.hpp"
#include "runtime/clock.hpp"
#include "runtime/run_queue.hpp"
#include "runtime/semaphore.hpp"
#include "server/incoming_request.hpp"
#include "server/service_shared_state.hpp"

namespace troupe {

namespace {

constexpr auto unlimited_waiters = std::numeric_limits<std::uint32_t>::max();

using permit_consumer = std::function<void(runtime::semaphore::permit)>;

class queued_wait final : public runtime::semaphore::waiter {
 public:
  struct outcome {
    time_point ended_at{};
    std::optional<admission::rejection> rejection{};
    bool is_given_up = false;
  };

  explicit queued_wait(permit_consumer consumer) : consume_(std::move(consumer)) {}

  void on_permit(runtime::semaphore::permit granted) override {
    auto expected = phase::waiting;
    if (!phase_.compare_exchange_strong(expected, phase::granted)) return;
    ended.set({runtime::now()});
    consume_(std::move(granted));
  }
  void on_rejected(const admission::rejection& rejected) override { ended.set({runtime::now(), rejected}); }
  /// Returns false if it is too late to cancel, because another thread has just granted the permit.
  bool try_cancel() { return phase_.exchange(phase::cancelled) == phase::waiting; }

  const oneshot<outcome> ended;

 private:
  enum class phase : std::uint8_t { waiting, granted, cancelled };

  permit_consumer consume_;
  std::atomic<phase> phase_{phase::waiting};
};

/// Counts a wait as queue time of its request, or as load of its service if the request has become a stream.
class wait_record {
 public:
  /// `ctx` may be null. If the wait is never shed, `lasting_at` identifies its semaphore.
  wait_record(const context* ctx, const void* lasting_at) : lasting_at_(lasting_at) {
    if (ctx == nullptr || !detail::context_access::has_request(*ctx)) return;
    auto& waiting = detail::context_access::request(*ctx);
    if (waiting.execution.is_complete()) {
      stream_service_ = waiting.head.service_state;
      ++stream_service_->stream_waits;
      return;
    }
    request = &waiting;
    request->execution.begin_wait(began_at);
    if (lasting_at_ != nullptr) request->begin_lasting_wait(lasting_at_, began_at);
  }
  wait_record(const wait_record&) = delete;
  ~wait_record() {
    const auto now = std::min(ended_at, runtime::now());
    if (stream_service_ != nullptr) {
      stream_service_->last_stream_wait = now - began_at;
      --stream_service_->stream_waits;
    }
    if (request == nullptr) return;
    request->execution.end_wait(now);
    if (lasting_at_ != nullptr) request->end_lasting_wait(lasting_at_, now - began_at, now);
  }

  const time_point began_at = runtime::now();
  time_point ended_at = never;
  server::incoming_request* request = nullptr;  // null for an open stream, which has no deadline

 private:
  const void* const lasting_at_;
  server::service_shared_state* stream_service_ = nullptr;
};

/// Returns the place of a wait in the queue of a semaphore. Only one with a deadline can be shed.
admission::queued_request entry_of(const wait_record& wait, bool may_fail) {
  if (wait.request == nullptr) return {.arrived = wait.began_at};
  auto entry = wait.request->execution.as_waiter(wait.began_at);
  if (may_fail) return entry;
  entry.deadline = never;
  entry.max_queue_delay = 0s;
  entry.criticality = std::max(entry.criticality, rpc::criticality::normal);  // or it could wait forever
  return entry;
}

/// Returns how many waiters may be ahead of one that `ctx` can cancel.
std::uint32_t queue_limit_for(const context& ctx, std::uint32_t max_waiters) {
  const bool has_request = detail::context_access::has_request(ctx);
  return admission::limit_for(has_request ? ctx.criticality() : rpc::criticality::sheddable, max_waiters);
}

/// Waits for a permit of `source`, and passes it to `consume` on the thread that released it. If the task
/// throws, `consume` is never called. `resource` names the permit in errors.
task<> wait_for_permit(runtime::semaphore& source, permit_consumer consume, const char* resource,
                       detail::wait_kind kind, std::uint32_t max_waiters = unlimited_waiters) {
  auto& environment = co_await detail::this_task();
  const auto wait = std::make_shared<queued_wait>(std::move(consume));
  std::shared_ptr<void> last_resort;
  if (kind != detail::wait_kind::io && may_write(environment.cancellation)) {
    const auto& ctx = *std::exchange(environment.cancellation, nullptr);
    const auto give_up = [&wait] {
      if (wait->try_cancel()) wait->ended.set({.ended_at = runtime::now(), .is_given_up = true});
    };
    if (kind == detail::wait_kind::lock)
      last_resort = give_up_if_overdue(
          ctx, resource, [&source] { return source.last_progress(); }, give_up);
  }
  const bool may_fail = environment.cancellation != nullptr;
  if (may_fail)
    max_waiters = queue_limit_for(*environment.cancellation, max_waiters);
  else if (environment.owner != nullptr)
    max_waiters = unlimited_waiters;
  wait_record record(environment.owner, may_fail ? nullptr : &source);
  const auto entry = entry_of(record, may_fail);
  if (!source.enqueue(entry, wait, max_waiters)) {
    if (record.request != nullptr)
      record.request->note_shed(
          {admission::reject_reason::queue_size_limit, max_waiters, max_waiters, entry.criticality});
    throw framework_error(code::resource_exhausted,
                          "on_thread cannot take more work (server.max_blocking_threads): all threads are "
                          "busy and the queue is full with " +
                              std::to_string(max_waiters) + " jobs");
  }
  queued_wait::outcome outcome;
  try {
    outcome = co_await wait->ended;
  } catch (const operation_cancelled&) {
    if (wait->try_cancel()) throw;
    co_return;
  }
  record.ended_at = outcome.ended_at;
  if (outcome.is_given_up) throw operation_cancelled();
  if (!outcome.rejection) co_return;
  if (outcome.ended_at >= entry.deadline)
    throw framework_error(code::deadline_exceeded,
                          std::string("the deadline passed while the handler waited for ") + resource);
  record.request->note_shed(*outcome.rejection);
  throw framework_error(code::resource_exhausted, admission::describe(*outcome.rejection) +
                                                      "; the handler was waiting for " + resource);
}

}  // namespace

task<async_semaphore::permit> acquire_permit(std::shared_ptr<runtime::semaphore> source, const char* resource,
                                             detail::wait_kind kind) {
  const auto* const owner = (co_await detail::this_task()).owner;
  const auto* const holder = kind == detail::wait_kind::lock ? owner : nullptr;
  if (auto free_permit = source->try_acquire())
    co_return async_semaphore::permit(std::move(free_permit), mark_as_holder(holder));
  const oneshot<runtime::semaphore::permit> granted;
  permit_consumer deliver = [granted](auto permit) { granted.set(std::move(permit)); };
  co_await wait_for_permit(*source, std::move(deliver), resource, kind);
  co_await detail::detach_from_cancellation();  // the permit is on its way
  auto held = co_await granted;
  co_return async_semaphore::permit(std::move(held), mark_as_holder(holder));
}

async_semaphore::async_semaphore(std::size_t permits)
    : permits_(std::make_shared<runtime::semaphore>(permits)) {}

task<async_semaphore::permit> async_semaphore::acquire() {
  constexpr const char* resource = "an async_mutex or async_semaphore";
  (void)runtime::run_queue::require_current(resource);
  return acquire_permit(permits_, resource, detail::wait_kind::lock);
}

task<> detail::start_job(pool_kind pool, offloaded_job job, wait_kind kind) {
  const auto& queue = *runtime::run_queue::current();
  const auto target = pool == pool_kind::worker ? queue.worker_pool : queue.blocking_pool;
  if (!target) co_return job(nullptr);
  permit_consumer start = [target, job = std::move(job),
                           origin = running_origin()](runtime::semaphore::permit thread) {
    const auto submitted = target->submit([job, origin, thread = std::move(thread)] {
      const job_scope scope(origin);
      job(nullptr);
    });
    if (!submitted)
      job(std::make_exception_ptr(framework_error(submitted.error().code, submitted.error().message)));
  };
  if (auto thread = target->threads->try_acquire()) co_return start(std::move(thread));
  co_await wait_for_permit(*target->threads, std::move(start), "a thread of on_thread or on_pool", kind,
                           target->max_queue_size);
}

}  // namespace troupe
