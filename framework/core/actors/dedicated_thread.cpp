#include "actors/dedicated_thread.hpp"

#include <utility>

#include "base/os/thread.hpp"

namespace troupe::runtime {

dedicated_thread::dedicated_thread() : thread_(os::start_thread("service thread", [this] { run(); })) {}

dedicated_thread::~dedicated_thread() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_available_.notify_one();
  thread_.join();
}

void dedicated_thread::post(std::function<void()> job) {
  // Notify under the lock, because this object may be destroyed as soon as the job has run.
  const std::lock_guard lock(mutex_);
  queue_.push_back(std::move(job));
  work_available_.notify_one();
}

void dedicated_thread::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    work_available_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (queue_.empty()) return;
    auto job = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
  }
}

}  // namespace troupe::runtime
