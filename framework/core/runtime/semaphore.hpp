// A counting semaphore that never blocks a thread. Its waiters stand in an `admission::request_queue`, so
// they are ordered and shed like the requests that wait for a service. It is the basis of `async_semaphore`,
// `async_mutex`, `on_thread` and `on_pool`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include <troupe/result.hpp>

#include "admission/admission_decision.hpp"
#include "admission/id_table.hpp"
#include "admission/request_queue.hpp"
#include "runtime/adaptive_mutex.hpp"

namespace troupe::runtime {

/// Thread-safe. Create it with `std::make_shared`.
class semaphore : public std::enable_shared_from_this<semaphore> {
 public:
  /// Holds one permit until the last copy is destroyed, on any thread.
  using permit = std::shared_ptr<const void>;

  /// At most one of the two functions is called, on any thread and without a lock. They must not throw.
  class waiter {
   public:
    virtual void on_permit(permit granted) = 0;
    virtual void on_rejected(const admission::rejection& rejected) = 0;

   protected:
    ~waiter() = default;
  };

  explicit semaphore(std::size_t permits) : permits_(permits), available_(permits) {}

  /// Returns a permit, or null if none is free or others are waiting for one.
  permit try_acquire();
  /// Adds `target` to the queue, which it leaves again if it is destroyed. Returns false and does nothing if
  /// `max_waiters` are waiting already.
  [[nodiscard]] bool enqueue(admission::queued_request request, std::weak_ptr<waiter> target,
                             std::size_t max_waiters);

  /// Returns when a waiter last got a permit, or else when the waiting began.
  time_point last_progress();

 private:
  struct holder;
  /// Exists only while the semaphore is contended, so that a mutex for each of many keys stays small.
  struct waiting_line {
    waiting_line();

    admission::request_queue queue;
    admission::id_table<std::weak_ptr<waiter>> entries;
    time_point next_pruning{}, last_progress;
  };

  void release(const holder& released);
  /// Removes the destroyed waiters from the queue, at intervals that grow with its length.
  void prune(time_point now);
  /// Hands out the free permits, and notifies the waiters that are shed. May unlock and relock `lock`.
  void dispatch(std::unique_lock<adaptive_mutex>& lock);

  const std::size_t permits_;
  adaptive_mutex mutex_;  // guards the following members
  std::size_t available_;
  std::unique_ptr<waiting_line> line_;
  /// The threads that are in `dispatch`. A waiter that releases its permit at once thus causes no recursion.
  std::vector<std::thread::id> dispatchers_;
};

/// A pool of threads, as `on_thread` and `on_pool` use it. Jobs wait for a thread at a semaphore instead of
/// in the pool's own FIFO queue, so that they can be shed.
struct job_pool {
  std::shared_ptr<semaphore> threads;  // has one permit for each thread
  /// Starts a job that holds one of those permits. Thread-safe.
  std::function<result<void>(std::function<void()>)> submit;
  std::uint32_t max_queue_size = std::numeric_limits<std::uint32_t>::max();
};

}  // namespace troupe::runtime
