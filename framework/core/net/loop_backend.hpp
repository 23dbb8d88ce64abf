// The part of an event loop that depends on the operating system: it waits for sockets and runs jobs.
// `epoll_backend` implements it for Linux, and the simulation implements it in virtual time.
#pragma once

#include <cstdint>
#include <functional>

#include <troupe/time.hpp>

namespace troupe::net {

class watched_fd;

/// The state of a file descriptor that an event loop reports.
enum class readiness : std::uint8_t { readable, writable, failed };

/// The events for which a file descriptor is watched.
struct interest {
  bool readable = false;
  bool writable = false;

  bool is_empty() const { return !readable && !writable; }
};

/// A backend runs all jobs and event handlers inside an `event_loop::scope`.
class loop_backend {
 public:
  virtual ~loop_backend() = default;

  /// Implements `event_loop::post`.
  virtual void post(std::function<void()> job) = 0;
  /// Implements `event_loop::try_lend_thread`.
  virtual bool try_lend_thread(std::function<void()>& /*job*/) { return false; }
  /// Implements `event_loop::busy_time`.
  virtual duration busy_time(time_point /*now*/) { return duration::zero(); }
  /// Applies `handler.watched_events()`, which has changed from `previous`. Notifications are
  /// level-triggered. Must be called on the loop.
  virtual void update(watched_fd& handler, interest previous) = 0;
  /// Implements `event_loop::stop`.
  virtual void stop() = 0;
};

}  // namespace troupe::net
