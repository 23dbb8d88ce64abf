// The waits that count as queue time: for a permit of an `async_semaphore`, and for a thread of `on_thread`
// or `on_pool`. They all wait at a `runtime::semaphore`, on behalf of the awaiting handler's request.
#include "api/queued_waits.hpp"

#include <atomic>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include <kj/common.h>

#include <troupe/context.hpp>
#include <troupe/offload.hpp>
#include <troupe/synchronization.hpp>

#include "api/running_call.hpp"
#include "runtime/clock.hpp"
#include "runtime/run_queue.hpp"
#include "runtime/semaphore.hpp"
#include "server/incoming_request.hpp"
#include "server/service_shared_state.hpp"

namespace troupe {

namespace {

using permit_consumer = std::function<void(runtime::semaphore::permit)>;

class queued_wait final : public runtime::semaphore::waiter {
 public:
  struct outcome {
    time_point ended_at{};
    std::optional<admission::rejection> rejection;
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

/// Waits for a permit of `source`, and passes it to `consume` on the thread that released it. If the task
/// throws, `consume` is never called. `resource` names the permit in errors.
task<> wait_for_permit(runtime::semaphore& source, permit_consumer consume, const char* resource,
                       std::uint32_t max_waiters) {
  const context* const ctx = co_await current_cancellation();
  auto* request = ctx != nullptr && detail::context_access::has_request(*ctx)
                      ? &detail::context_access::request(*ctx)
                      : nullptr;
  // An open stream has no deadline, so its wait counts as load but is never shed.
  auto* const stream_service = request != nullptr && request->execution.is_complete()
                                   ? std::exchange(request, nullptr)->head.service_state
                                   : nullptr;
  const auto now = runtime::now();
  if (stream_service != nullptr) ++stream_service->stream_waits;
  KJ_DEFER({
    if (stream_service == nullptr) return;
    stream_service->last_stream_wait = runtime::now() - now;
    --stream_service->stream_waits;
  });
  const auto wait = std::make_shared<queued_wait>(std::move(consume));
  const auto entry =
      request != nullptr ? request->execution.as_waiter(now) : admission::queued_request{.arrived = now};
  // Background tasks may use only part of the queue. An uninterruptible wait has no context, and may fill it.
  if (ctx != nullptr)
    max_waiters = admission::limit_for(
        detail::context_access::has_request(*ctx) ? ctx->criticality() : rpc::criticality::sheddable,
        max_waiters);
  if (!source.enqueue(entry, wait, max_waiters)) {
    if (request != nullptr)
      request->note_shed(
          {admission::reject_reason::queue_size_limit, max_waiters, max_waiters, entry.criticality});
    throw framework_error(code::resource_exhausted,
                          "on_thread cannot take more work (server.max_blocking_threads): all threads are "
                          "busy and the queue is full with " +
                              std::to_string(max_waiters) + " jobs");
  }
  std::optional<queued_wait::outcome> outcome;
  if (request != nullptr) request->execution.begin_wait(now);
  KJ_DEFER(if (request != nullptr) request->execution.end_wait(outcome ? outcome->ended_at : runtime::now()));
  try {
    outcome = co_await wait->ended;
  } catch (const operation_cancelled&) {
    if (wait->try_cancel()) throw;
    co_return;
  }
  if (!outcome->rejection) co_return;
  if (outcome->ended_at >= entry.deadline)
    throw framework_error(code::deadline_exceeded,
                          std::string("the deadline passed while the handler waited for ") + resource);
  request->note_shed(*outcome->rejection);
  throw framework_error(code::resource_exhausted, admission::describe(*outcome->rejection) +
                                                      "; the handler was waiting for " + resource);
}

}  // namespace

task<async_semaphore::permit> acquire_permit(std::shared_ptr<runtime::semaphore> source,
                                             const char* resource) {
  if (auto free_permit = source->try_acquire()) co_return async_semaphore::permit(std::move(free_permit));
  const oneshot<runtime::semaphore::permit> granted;
  permit_consumer deliver = [granted](auto permit) { granted.set(std::move(permit)); };
  co_await wait_for_permit(*source, std::move(deliver), resource, std::numeric_limits<std::uint32_t>::max());
  co_return async_semaphore::permit(co_await granted);
}

async_semaphore::async_semaphore(std::size_t permits)
    : permits_(std::make_shared<runtime::semaphore>(permits)) {}

task<async_semaphore::permit> async_semaphore::acquire() {
  constexpr const char* resource = "an async_mutex or async_semaphore";
  (void)runtime::run_queue::require_current(resource);
  return acquire_permit(permits_, resource);
}

task<> detail::start_job(pool_kind pool, offloaded_job job) {
  const auto& queue = *runtime::run_queue::current();
  const auto target = pool == pool_kind::worker ? queue.worker_pool : queue.blocking_pool;
  if (!target) co_return job(nullptr);
  permit_consumer start = [target, job = std::move(job),
                           origin = job_origin{running_call(), running_gates(), running_crash_recorder()}](
                              runtime::semaphore::permit thread) {
    const auto submitted = target->submit([job, origin, thread = std::move(thread)] {
      const job_scope scope(origin);
      job(nullptr);
    });
    if (!submitted)
      job(std::make_exception_ptr(framework_error(submitted.error().code, submitted.error().message)));
  };
  if (auto thread = target->threads->try_acquire()) co_return start(std::move(thread));
  co_await wait_for_permit(*target->threads, std::move(start), "a thread of on_thread or on_pool",
                           target->max_queue_size);
}

}  // namespace troupe
