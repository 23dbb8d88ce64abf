// The queue in which a service's admitted requests wait for their handlers to start. The instances of a
// service share one queue, so no request waits behind a slow one while another instance is free. Only if each
// request belongs to a particular instance, as with virtual actors, does each instance have a queue of its
// own.
//
// An instance takes a request whenever its thread is free, unless idle instances with fewer unfinished
// handlers can take all that wait. That keeps the load even if each instance has its own database connection.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <vector>

#include <troupe/member.hpp>

#include "admission/id_table.hpp"
#include "admission/options.hpp"
#include "admission/request_queue.hpp"
#include "runtime/adaptive_mutex.hpp"
#include "server/incoming_request.hpp"
#include "server/service_shared_state.hpp"

namespace troupe::server {

/// A queue with several instances is thread-safe. A queue with one is used only by that instance's actor,
/// which receives the requests through its run queue and so needs no further lock.
///
/// Destroying a request sends its response, so no function does that while it holds the lock.
class service_queue {
 public:
  /// `options.workers` is the number of instances, which the other functions identify by their index.
  /// `shared_state` must outlive the queue.
  service_queue(const admission::options& options, service_shared_state& shared_state);

  const admission::options& options() const { return options_; }
  bool is_shared() const { return instances_.size() > 1; }

  /// Adds `request`, and wakes an idle instance. Returns false and leaves `request` unchanged if the queue is
  /// shared and all its instances are down or starting.
  [[nodiscard]] bool push(request_ptr& request, time_point now);
  /// An instance that is not ready takes requests only if none is ready. Any thread may call this.
  void set_readiness(std::size_t instance, ready_state state);

  // --- For the actor of `instance` -----------------------------------------------------------------------

  /// The instance counts as busy until it calls `pop`. `wake` is called, with the lock held, when the
  /// instance is idle and should call `pop`.
  void attach(std::size_t instance, std::function<void()> wake);
  /// Returns the waiting requests if no other instance can take them.
  std::vector<request_ptr> detach(std::size_t instance);
  /// Records that the instance is about to resume earlier work, so that new requests go to other instances.
  void set_busy(std::size_t instance);
  void record_resumed_work(duration work);

  struct next_request {
    request_ptr request;          // null if the instance is now idle
    time_point retry_at = never;  // when an idle instance must call `pop` again, even if it is not woken
  };
  /// Returns the next request, for which `try_start` has succeeded. Appends the requests that were shed or
  /// cannot start to `dropped`.
  next_request pop(std::size_t instance, time_point now, std::vector<request_ptr>& dropped);
  bool empty() const;
  /// See `request_queue::begin_wait`.
  void begin_wait(incoming_request& request, const void* resource, time_point now);
  void end_wait(incoming_request& request, const void* resource, duration waited, time_point now);
  /// Records that the handler of `request` has finished, opened its stream or been destroyed.
  void on_finished(incoming_request& request, time_point now);

 private:
  enum class phase : std::uint8_t { down, idle, waking, busy };
  struct instance_state {
    service_queue::phase phase = phase::down;
    ready_state readiness = ready_state::ready;
    std::uint32_t unfinished = 0;  // handlers that have started
    std::function<void()> wake;

    bool is_up() const { return phase != phase::down && readiness != ready_state::starting; }
    bool is_ready() const { return phase != phase::down && readiness == ready_state::ready; }
  };

  [[nodiscard]] std::unique_lock<runtime::adaptive_mutex> lock() const {
    return is_shared() ? std::unique_lock(mutex_) : std::unique_lock<runtime::adaptive_mutex>();
  }
  bool has_running_instance() const { return std::ranges::any_of(instances_, &instance_state::is_up); }
  bool may_take_requests(const instance_state& instance) const;
  /// Returns true if `instance` should leave the waiting requests to other instances.
  bool should_leave_requests(const instance_state& instance) const;
  /// Wakes the idle instance with the fewest unfinished handlers, unless enough instances are waking up.
  void wake_instance();
  void apply_new_limit();
  request_ptr start_next(std::size_t instance, time_point now, std::vector<request_ptr>& dropped);

  const admission::options options_;
  service_shared_state& shared_state_;
  mutable runtime::adaptive_mutex mutex_;  // guards the following members
  std::vector<instance_state> instances_;
  admission::request_queue queue_;
  admission::id_table<request_ptr> requests_;
  std::vector<admission::request_queue::rejected_request> rejected_;
};

}  // namespace troupe::server
