#include "runtime/dedicated_thread.hpp"

#include <utility>

#include "os/thread.hpp"

namespace troupe::runtime {

dedicated_thread::dedicated_thread(caf::actor_system& system, scheduler_lag_monitor& watch)
    : execution_unit(&system), watch_(watch), thread_(os::start_thread("service thread", [this] { run(); })) {
  watch_.add(this);
}

dedicated_thread::~dedicated_thread() {
  watch_.remove(this);
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  there_is_work_.notify_one();
  thread_.join();
  for (auto* left : queue_) caf::intrusive_ptr_release(left);
}

void dedicated_thread::exec_later(caf::resumable* what) {
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back(what);
  }
  there_is_work_.notify_one();
}

void dedicated_thread::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    there_is_work_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (queue_.empty()) return;
    auto* next = queue_.front();
    queue_.pop_front();
    lock.unlock();
    if (next->resume(this, 1) == caf::resumable::resume_later)
      exec_later(next);
    else
      caf::intrusive_ptr_release(next);
    lock.lock();
  }
}

}  // namespace troupe::runtime
