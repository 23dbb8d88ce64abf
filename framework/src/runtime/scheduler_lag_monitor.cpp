#include "runtime/scheduler_lag_monitor.hpp"

#include <algorithm>

#include <caf/make_counted.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

#include "runtime/clock.hpp"

namespace troupe::runtime {

bool lag_probe::try_start(time_point now) {
  if (queued_at_.load(std::memory_order_acquire) != 0) return false;
  queued_at_.store(now.time_since_epoch().count(), std::memory_order_release);
  return true;
}

duration lag_probe::lag(time_point now) const {
  const auto queued_at = queued_at_.load(std::memory_order_acquire);
  if (queued_at == 0) return duration(last_lag_.load(std::memory_order_acquire));
  return std::max<duration>(now - time_point(duration(queued_at)), duration::zero());
}

caf::resumable::resume_result lag_probe::resume(caf::execution_unit*, std::size_t) {
  const auto queued_at = time_point(duration(queued_at_.load(std::memory_order_acquire)));
  last_lag_.store((now() - queued_at).count(), std::memory_order_release);
  queued_at_.store(0, std::memory_order_release);
  return done;
}

scheduler_lag_monitor::scheduler_lag_monitor(caf::actor_system& system)
    : system_(system), pool_probe_(caf::make_counted<lag_probe>()) {}

void scheduler_lag_monitor::add(caf::execution_unit* thread) {
  const std::lock_guard lock(mutex_);
  thread_probes_.emplace(thread, caf::make_counted<lag_probe>());
}

void scheduler_lag_monitor::remove(caf::execution_unit* thread) {
  const std::lock_guard lock(mutex_);
  thread_probes_.erase(thread);
}

// Returns how long jobs currently wait for a thread, and submits new probe jobs to measure that. The executor
// releases a reference after it runs a job, so each probe is submitted with an extra reference.
duration scheduler_lag_monitor::sample(time_point now) {
  const auto pool_lag = pool_probe_->lag(now);
  if (pool_probe_->try_start(now)) {
    pool_probe_->ref();
    system_.scheduler().enqueue(pool_probe_.get());
  }
  const std::lock_guard lock(mutex_);
  auto thread_lag = thread_probes_.empty() ? duration::zero() : duration::max();
  for (const auto& [thread, probe] : thread_probes_) {
    thread_lag = std::min(thread_lag, probe->lag(now));
    if (!probe->try_start(now)) continue;
    probe->ref();
    thread->exec_later(probe.get());
  }
  return std::max(pool_lag, thread_lag);
}

}  // namespace troupe::runtime
