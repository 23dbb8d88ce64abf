// A file descriptor that the event loop watches. It is the base class of connections, listeners, datagram
// sockets and timers.
#pragma once

#include <utility>

#include <caf/io/network/event_handler.hpp>

#include "net/event_loop.hpp"
#include "net/os_interface.hpp"

namespace troupe::net {

constexpr auto to_caf_operation(readiness event) {
  using caf::io::network::operation;
  return event == readiness::readable ? operation::read : operation::write;
}

class watched_fd : public caf::io::network::event_handler {
 public:
  ~watched_fd() override { os_interface::current().close(std::exchange(fd_, -1)); }

  void removed_from_loop(caf::io::network::operation) final {}
  void graceful_shutdown() override { stop(); }

 protected:
  watched_fd(event_loop& loop, owned_fd fd) : event_handler(loop.backend(), fd.release()) {}

  void watch(readiness event, bool enabled) {
    if (enabled == is_watched(event)) return;
    (event == readiness::readable ? watches_read_ : watches_write_) = enabled;
    os_interface::current().watch(*this, event, enabled);
  }
  bool is_watched(readiness event) const {
    return event == readiness::readable ? watches_read_ : watches_write_;
  }

  // Start and stop watching for input. These functions are for subclasses that only wait for the descriptor
  // to become readable.
  void start() { watch(readiness::readable, true); }
  void stop() {
    state_.reading = false;
    watch(readiness::readable, false);
  }
  bool is_stopped() const { return !state_.reading; }

 private:
  bool watches_read_ = false, watches_write_ = false;
};

}  // namespace troupe::net
