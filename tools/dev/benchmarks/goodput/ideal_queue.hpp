// Ideal server that gives the upper bound for goodput on this machine. All workers share one in-process queue
// and skip requests that would miss their deadline. There is no network latency, load balancing or retrying.
#pragma once

#include <condition_variable>
#include <deque>
#include <load/generator.hpp>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "../worker/work.hpp"
#include "actors/clock.hpp"

namespace bench {

class ideal_queue {
 public:
  ideal_queue(unsigned workers, troupe::duration service_time) : service_time_(service_time) {
    for (unsigned i = 0; i < workers; ++i) workers_.emplace_back([this] { serve(); });
  }

  ~ideal_queue() {
    {
      const std::lock_guard lock(mutex_);
      closed_ = true;
    }
    wakeup_.notify_all();
    for (std::thread& worker : workers_) worker.join();
  }

  void submit(troupe::duration timeout, troupe::load::completion done) {
    {
      const std::lock_guard lock(mutex_);
      queue_.push_back({troupe::runtime::now() + timeout, std::move(done)});
    }
    wakeup_.notify_one();
  }

 private:
  struct request {
    troupe::time_point deadline{};
    troupe::load::completion done;
  };

  void serve() {
    std::unique_lock lock(mutex_);
    while (true) {
      wakeup_.wait(lock, [this] { return closed_ || !queue_.empty(); });
      if (queue_.empty()) return;
      const request next = std::move(queue_.front());
      queue_.pop_front();
      lock.unlock();
      const bool can_finish = troupe::runtime::now() + service_time_ <= next.deadline;
      if (can_finish) simulate_work(service_time_);
      next.done(can_finish && troupe::runtime::now() <= next.deadline ? troupe::code::ok
                                                                      : troupe::code::deadline_exceeded);
      lock.lock();
    }
  }

  const troupe::duration service_time_;
  std::mutex mutex_;
  std::condition_variable wakeup_;
  std::deque<request> queue_;
  bool closed_ = false;
  std::vector<std::thread> workers_;
};

}  // namespace bench
