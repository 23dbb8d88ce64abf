// What a load could get at best on this machine: one queue for all workers, in the caller's own process, that
// knows how long each request takes. There is no way, no replica to be chosen, and no second attempt.
#pragma once

#include <condition_variable>
#include <deque>
#include <load_generator/steady_load.hpp>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/clock.hpp"
#include "work.hpp"

namespace bench {

class one_queue {
 public:
  one_queue(unsigned workers, troupe::duration takes) : takes_(takes) {
    for (unsigned i = 0; i < workers; ++i) workers_.emplace_back([this] { serve(); });
  }

  ~one_queue() {
    {
      const std::lock_guard lock(mutex_);
      closed_ = true;
    }
    came_.notify_all();
    for (std::thread& each : workers_) each.join();
  }

  void ask(troupe::duration within, troupe::load::steady_load::done done) {
    {
      const std::lock_guard lock(mutex_);
      waiting_.push_back({troupe::runtime::now() + within, std::move(done)});
    }
    came_.notify_one();
  }

 private:
  struct request {
    troupe::time_point until{};
    troupe::load::steady_load::done done;
  };

  void serve() {
    std::unique_lock lock(mutex_);
    while (true) {
      came_.wait(lock, [this] { return closed_ || !waiting_.empty(); });
      if (waiting_.empty()) return;
      const request next = std::move(waiting_.front());
      waiting_.pop_front();
      lock.unlock();
      const bool begins = troupe::runtime::now() + takes_ <= next.until;
      if (begins) work_for(takes_);
      next.done(
          begins && troupe::runtime::now() <= next.until ? troupe::code::ok : troupe::code::deadline_exceeded,
          "");
      lock.lock();
    }
  }

  const troupe::duration takes_;
  std::mutex mutex_;
  std::condition_variable came_;
  std::deque<request> waiting_;
  bool closed_ = false;
  std::vector<std::thread> workers_;
};

}  // namespace bench
