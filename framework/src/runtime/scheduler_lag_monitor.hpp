// Measures scheduling lag, the time that work waits for a thread of this node, by submitting empty probe
// jobs.
//
// One probe goes to CAF's pool, and one to each dedicated service thread. Only the shortest wait among the
// dedicated threads counts, because one blocked service does not mean that the whole node is slow. That
// service reports its own delay to its callers in its load reports.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include <caf/actor_system.hpp>
#include <caf/execution_unit.hpp>
#include <caf/intrusive_ptr.hpp>
#include <caf/ref_counted.hpp>
#include <caf/resumable.hpp>

#include <troupe/base/time.hpp>

namespace troupe::runtime {

/// An empty job that measures how long it waits for a thread. It is not submitted again until it has run.
class lag_probe final : public caf::ref_counted, public caf::resumable {
 public:
  /// Records that this probe, an empty job that measures scheduling delay, was queued at `now`. Returns false
  /// if it is already queued.
  bool try_start(time_point now);
  /// Returns how long the probe has been waiting or, if it is not queued, how long it waited last time.
  duration lag(time_point now) const;

  resume_result resume(caf::execution_unit* current_unit, std::size_t max_messages) override;
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

 private:
  std::atomic<duration::rep> queued_at_{0};  // when this job was queued; 0 while it is not queued
  std::atomic<duration::rep> last_lag_{0};
};

class scheduler_lag_monitor {
 public:
  explicit scheduler_lag_monitor(caf::actor_system& system);

  /// `add` and `remove` register and unregister a dedicated thread. Thread-safe.
  void add(caf::execution_unit* thread);
  void remove(caf::execution_unit* thread);

  /// Returns how long work currently waits for a thread on this node. That is the wait in CAF's thread pool
  /// or the shortest wait on any dedicated thread, whichever is longer. Call it regularly, because each call
  /// also submits the empty jobs that measure the wait for later calls.
  duration sample(time_point now);

 private:
  caf::actor_system& system_;
  caf::intrusive_ptr<lag_probe> pool_probe_;
  std::mutex mutex_;
  std::map<caf::execution_unit*, caf::intrusive_ptr<lag_probe>> thread_probes_;
};

}  // namespace troupe::runtime
