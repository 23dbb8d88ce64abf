// A job takes one of the pool's permits, then a blocking thread, then a connection. It keeps the permit until
// the connection is idle or closed, even if its handler has ended, so the pool never exceeds its size.
#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <stdexcept>
#include <string_view>
#include <vector>

#include <kj/common.h>

#include <troupe/connection_pool.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/api/exception_message.hpp>
#include <troupe/metrics.hpp>

#include "api/queued_waits.hpp"
#include "api/time_limit.hpp"
#include "runtime/run_queue.hpp"
#include "runtime/semaphore.hpp"

namespace troupe::detail {

/// See framework/docs/reference/metrics.md.
struct connection_pool_metrics {
  connection_pool_metrics(const metrics::registry& registry, std::string_view pool)
      : in_use(registry.gauge_family("troupe_pool_connections_in_use", "Connections that jobs hold", {"pool"})
                   .with(pool)),
        waiting(
            registry.gauge_family("troupe_pool_waiting_jobs", "Jobs that wait to run", {"pool"}).with(pool)),
        wait_time(
            registry.histogram_family("troupe_pool_wait_duration_seconds", "Wait time", {"pool"}).with(pool)),
        run_time(
            registry.histogram_family("troupe_pool_run_duration_seconds", "Run time", {"pool"}).with(pool)),
        jobs(registry.counter_family("troupe_pool_jobs_total", "Jobs that have ended", {"pool", "code"})),
        discarded(registry.counter_family("troupe_pool_discarded_connections_total",
                                          "Connections closed instead of reused", {"pool", "reason"})) {}

  metrics::gauge in_use, waiting;
  metrics::histogram wait_time, run_time;
  metrics::family<metrics::counter> jobs, discarded;
};

/// Thread-safe. `take`, `put_back` and `discard` block.
class connection_pool_state {
 public:
  connection_pool_state(connection_pool_options config, connection_factory open)
      : options(std::move(config)), open_(std::move(open)) {}

  void register_metrics(const metrics::registry& registry) {
    const std::lock_guard lock(mutex_);
    if (!statistics) statistics.emplace(registry, options.name);
  }

  /// Returns the most recently used connection that still works, or a new one.
  std::unique_ptr<any_connection> take() {
    while (auto connection = take_idle()) {
      try {
        if (keep_if_reusable(connection)) return connection;
      } catch (...) {  // The connection is broken, which is not this job's fault.
      }
    }
    try {
      return open_();
    } catch (const std::exception& failure) {
      throw private_error(code::unavailable, description + " cannot connect: " + failure.what());
    }
  }

  /// Passes on an exception of `is_reusable`, so that a job that leaves a transaction open can fail.
  void put_back(std::unique_ptr<any_connection> connection) {
    if (!keep_if_reusable(connection)) return;
    const std::lock_guard lock(mutex_);
    idle_.push_back(std::move(connection));
  }

  void discard(std::unique_ptr<any_connection>& connection, std::string_view reason) const {
    connection.reset();
    statistics->discarded.with(options.name, reason).increment();
  }

  const connection_pool_options options;
  const std::string description = "the connection pool '" + options.name + "'";
  const std::shared_ptr<runtime::semaphore> permits = std::make_shared<runtime::semaphore>(options.size);
  std::optional<connection_pool_metrics> statistics;  // constant after `register_metrics`

 private:
  std::unique_ptr<any_connection> take_idle() {
    const std::lock_guard lock(mutex_);
    if (idle_.empty()) return nullptr;
    auto connection = std::move(idle_.back());
    idle_.pop_back();
    return connection;
  }

  bool keep_if_reusable(std::unique_ptr<any_connection>& connection) const {
    bool is_reusable = false;
    KJ_DEFER(if (!is_reusable) discard(connection, "not_reusable"));
    return is_reusable = connection->is_reusable();
  }

  const connection_factory open_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<any_connection>> idle_;
};

namespace {

thread_local std::optional<time_point> running_job_deadline;

/// The state that a handler shares with the thread that runs its work and the thread that cancels it.
class pool_job : public std::enable_shared_from_this<pool_job> {
 public:
  pool_job(std::shared_ptr<connection_pool_state> pool, connection_work work, time_point deadline)
      : pool_(std::move(pool)), work_(std::move(work)), deadline_(deadline) {}

  /// Interrupts the work if the task is cancelled or destroyed. This object must outlive the task.
  task<> run() {
    const auto threads = current_queue("a connection_pool")->blocking_pool;
    // The cancellation bypasses the queue of jobs, which may be waiting for the very work that it ends.
    const oneshot<std::exception_ptr> done([job = shared_from_this(), threads] {
      job->is_abandoned_ = true;
      if (threads && job->has_started_) (void)threads->submit([job] { job->cancel_until_ended(); });
    });
    co_await start(done);
    if (const auto failure = co_await done) std::rethrow_exception(failure);
  }

 private:
  task<> start(oneshot<std::exception_ptr> done) {
    const auto& statistics = *pool_->statistics;
    const auto queued_at = runtime::now();
    statistics.waiting.increment();
    KJ_DEFER(statistics.waiting.decrement(); statistics.wait_time.observe(runtime::now() - queued_at));
    permit_.emplace(co_await acquire_permit(pool_->permits, pool_->description.c_str(), wait_kind::io));
    offloaded_job body = [job = shared_from_this(), done](std::exception_ptr failure) {
      try {
        if (!failure) job->run_blocking();
      } catch (...) {
        failure = std::current_exception();
      }
      job->permit_.reset();
      done.set(std::move(failure));
    };
    co_await start_job(pool_kind::blocking, std::move(body), wait_kind::io);
  }

  void run_blocking() {
    has_started_ = true;
    const auto& statistics = *pool_->statistics;
    const auto started_at = runtime::now();
    statistics.in_use.increment();
    KJ_DEFER(statistics.in_use.decrement(); statistics.run_time.observe(runtime::now() - started_at));
    running_job_deadline = deadline_;
    KJ_DEFER(running_job_deadline.reset());

    auto connection = pool_->take();
    try {
      set_cancel_target(connection.get());
      KJ_DEFER(set_cancel_target(nullptr));
      if (!is_abandoned_) work_(*connection);
    } catch (...) {
      pool_->discard(connection, was_interrupted_ ? "interrupted" : "job_failed");
      throw;
    }
    // The server may act on a cancellation after `cancel` has returned.
    if (was_interrupted_) return pool_->discard(connection, "interrupted");
    pool_->put_back(std::move(connection));
  }

  /// Waits for a `cancel` in progress, so that the connection outlives that call.
  void set_cancel_target(any_connection* connection) {
    const std::lock_guard lock(mutex_);
    cancel_target_ = connection;
    target_changed_.notify_one();
  }

  /// Waits first, because finishing a short query costs less than replacing its connection. Repeats the
  /// cancellation, because a server ignores one that arrives between two statements.
  void cancel_until_ended() {
    std::unique_lock lock(mutex_);
    while (!target_changed_.wait_for(lock, 100ms, [this] { return cancel_target_ == nullptr; })) {
      was_interrupted_ = true;
      try {
        cancel_target_->cancel();
      } catch (...) {  // the next round tries again
      }
    }
  }

  const std::shared_ptr<connection_pool_state> pool_;
  const connection_work work_;
  const time_point deadline_;
  std::optional<async_semaphore::permit> permit_;
  std::atomic<bool> has_started_{false}, is_abandoned_{false}, was_interrupted_{false};
  std::mutex mutex_;  // guards `cancel_target_`; only blocking threads lock it
  std::condition_variable target_changed_;
  any_connection* cancel_target_ = nullptr;
};

task<> supervise_job(std::shared_ptr<connection_pool_state> pool, connection_work work, time_point deadline,
                     trace_span span) {
  const context* const cancellation = (co_await this_task()).cancellation;
  if (cancellation == nullptr || deadline == never) deadline = time_after(pool->options.default_timeout);
  auto status = code::cancelled;  // remains if this task is destroyed
  KJ_DEFER({
    pool->statistics->jobs.with(pool->options.name, to_string(status)).increment();
    if (status != code::ok) span.set_error(to_string(status));
  });
  // A loop that retries must let the service run, and must end once its request has been cancelled.
  if (runtime::now() >= deadline) co_await sleep(1ms);
  const auto job = std::make_shared<pool_job>(pool, std::move(work), deadline);
  try {
    if (runtime::now() >= deadline || (cancellation != nullptr && cancellation->cancelled()))
      throw operation_cancelled();
    co_await with_timeout(deadline - runtime::now(), job->run());
    status = code::ok;
    co_return;
  } catch (const operation_cancelled&) {
    if (runtime::now() < deadline) throw;
  } catch (const application_error& failure) {
    status = failure.code();
    if (runtime::now() < deadline) throw;
  } catch (...) {
    status = code::internal;
    if (runtime::now() < deadline) throw;
  }
  // At the deadline, the timer races with the caller's cancellation and the library's own timeout.
  status = code::deadline_exceeded;
  throw framework_error(status, "the deadline passed during a job of " + pool->description);
}

}  // namespace

std::shared_ptr<connection_pool_state> make_connection_pool(connection_pool_options options,
                                                            connection_factory open) {
  if (options.name.empty()) throw std::invalid_argument("a connection pool needs a name for its metrics");
  auto pool = std::make_shared<connection_pool_state>(std::move(options), std::move(open));
  if (pool->options.size == 0)
    throw std::invalid_argument("the size of " + pool->description + " is 0; it must be at least 1");
  if (pool->options.default_timeout <= 0s)
    throw std::invalid_argument("the default_timeout of " + pool->description + " must be positive");
  return pool;
}

task<> run_pool_job(std::shared_ptr<connection_pool_state> pool, const context& ctx, connection_work work) {
  pool->register_metrics(ctx.metrics());
  auto span = ctx.start_span(pool->options.name);
  return supervise_job(std::move(pool), std::move(work), ctx.deadline(), std::move(span));
}

}  // namespace troupe::detail

std::chrono::milliseconds troupe::remaining_job_time() {
  const auto deadline = detail::running_job_deadline;
  if (!deadline)
    throw std::logic_error("remaining_job_time() is available only in a job of a connection_pool");
  return std::max(std::chrono::ceil<std::chrono::milliseconds>(*deadline - runtime::now()), 1ms);
}
