// A file descriptor that an event loop watches. It is the base class of connections, listeners, datagram
// sockets and timers.
#pragma once

#include "net/event_loop.hpp"
#include "net/os_interface.hpp"

namespace troupe::net {

/// Must be used on its event loop. Before it is destroyed, it must stop watching. If the current batch of
/// socket events may still refer to it, destroy it with `event_loop::dispose`.
class watched_fd {
 public:
  watched_fd(const watched_fd&) = delete;
  watched_fd& operator=(const watched_fd&) = delete;
  virtual ~watched_fd() { os_interface::current().close(fd_); }

  int fd() const { return fd_; }
  event_loop& watching_loop() const { return loop_; }
  interest watched_events() const { return watched_; }
  /// Called in each iteration of the loop for as long as the descriptor is in the state `event`.
  virtual void handle_event(readiness event) = 0;

 protected:
  watched_fd(event_loop& loop, owned_fd fd) : loop_(loop), fd_(fd.release()) {}

  /// REQUIRES: `event` is `readable` or `writable`. Failures are reported while either is watched.
  void watch(readiness event, bool enabled) {
    if (enabled == is_watched(event)) return;
    const auto previous = watched_;
    (event == readiness::readable ? watched_.readable : watched_.writable) = enabled;
    loop_.backend().update(*this, previous);
  }
  bool is_watched(readiness event) const {
    return event == readiness::readable ? watched_.readable : watched_.writable;
  }

  // Start and stop watching for input. These functions are for subclasses that only wait for the descriptor
  // to become readable.
  void start() { watch(readiness::readable, true); }
  void stop() {
    is_stopped_ = true;
    watch(readiness::readable, false);
  }
  bool is_stopped() const { return is_stopped_; }

  event_loop& loop_;

 private:
  const int fd_;
  interest watched_;
  bool is_stopped_ = false;
};

}  // namespace troupe::net
