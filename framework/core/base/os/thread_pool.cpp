#include "base/os/thread_pool.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

#include "base/os/thread.hpp"

namespace troupe::os {

struct thread_pool::state {
  void run_jobs() {
    std::unique_lock lock(mutex);
    for (;;) {
      work_available.wait(lock, [this] { return stopping || !queue.empty(); });
      if (stopping) return;
      auto job = std::move(queue.front());
      queue.pop_front();
      lock.unlock();
      std::exchange(job, nullptr)();
      lock.lock();
      --unfinished_jobs;
    }
  }

  options config;
  std::mutex mutex;  // guards the following members
  std::condition_variable work_available;
  std::deque<std::function<void()>> queue;
  std::vector<std::thread> threads;
  std::size_t unfinished_jobs = 0;  // number of queued and running jobs
  bool thread_error_logged = false;
  bool stopping = false;
};

thread_pool::thread_pool(options config) : state_(std::make_shared<state>()) {
  state_->threads.reserve(config.max_threads);  // so that storing a running thread cannot throw
  state_->config = std::move(config);
}

void thread_pool::stop() {
  std::deque<std::function<void()>> discarded;
  {
    const std::lock_guard lock(state_->mutex);
    state_->stopping = true;
    discarded.swap(state_->queue);
  }
  discarded.clear();
  state_->work_available.notify_all();
  for (auto& thread : std::exchange(state_->threads, {}))
    thread.get_id() == std::this_thread::get_id() ? thread.detach() : thread.join();
}

result<void> thread_pool::submit(std::function<void()> job) {
  auto& pool = *state_;
  {
    const std::lock_guard lock(pool.mutex);
    if (pool.stopping) return error{code::unavailable, "the node is stopping"};
    if (pool.unfinished_jobs >= pool.threads.size() && pool.threads.size() < pool.config.max_threads)
      if (auto added = add_thread(); !added && pool.threads.empty()) return added;
    pool.queue.push_back(std::move(job));
    ++pool.unfinished_jobs;
  }
  pool.work_available.notify_one();
  return {};
}

result<void> thread_pool::add_thread() {
  auto& pool = *state_;
  try {
    pool.threads.push_back(
        start_thread("thread for blocking work", [shared = state_] { shared->run_jobs(); }));
    pool.thread_error_logged = false;
    return {};
  } catch (const thread_error& failure) {
    if (!std::exchange(pool.thread_error_logged, true) && pool.config.log_error)
      pool.config.log_error(failure.what());
    return error{code::resource_exhausted, failure.what()};
  }
}

}  // namespace troupe::os
