#include "runtime/dedicated_thread.hpp"

#include <utility>

#include "os/thread.hpp"

namespace troupe::runtime {

dedicated_thread::dedicated_thread(caf::actor_system& system, scheduler_lag_monitor& lag_monitor)
    : execution_unit(&system),
      lag_monitor_(lag_monitor),
      thread_(os::start_thread("service thread", [this] { run(); })) {
  lag_monitor_.add(this);
}

dedicated_thread::~dedicated_thread() {
  lag_monitor_.remove(this);
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_available_.notify_one();
  thread_.join();
  for (auto* job : queue_) caf::intrusive_ptr_release(job);
}

void dedicated_thread::exec_later(caf::resumable* job) {
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back(job);
  }
  work_available_.notify_one();
}

void dedicated_thread::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    work_available_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (queue_.empty()) return;
    auto* job = queue_.front();
    queue_.pop_front();
    lock.unlock();
    if (job->resume(this, 1) == caf::resumable::resume_later)
      exec_later(job);
    else
      caf::intrusive_ptr_release(job);
    lock.lock();
  }
}

}  // namespace troupe::runtime
