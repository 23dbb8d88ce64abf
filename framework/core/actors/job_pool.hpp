// A pool of threads, as `on_thread` and `on_pool` use it. Jobs wait for a thread at a semaphore instead of in
// the pool's own FIFO queue, so that they can be shed.
#pragma once

#include <cstddef>
#include <functional>
#include <limits>
#include <memory>

#include <troupe/result.hpp>

#include "actors/semaphore.hpp"

namespace troupe::runtime {

struct job_pool {
  std::shared_ptr<semaphore> threads;  // has one permit for each thread
  /// Starts a job that holds one of those permits. Thread-safe.
  std::function<result<void>(std::function<void()>)> submit;
  std::size_t max_queue_size = std::numeric_limits<std::size_t>::max();
};

}  // namespace troupe::runtime
