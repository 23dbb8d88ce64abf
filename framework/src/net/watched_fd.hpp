// A descriptor that the event loop watches: the base of links, listeners, datagram sockets and timers.
#pragma once

#include <utility>

#include <caf/io/network/event_handler.hpp>

#include "net/event_loop.hpp"
#include "net/os_interface.hpp"

namespace troupe::net {

constexpr auto operation_of(readiness what) {
  using caf::io::network::operation;
  return what == readiness::readable ? operation::read : operation::write;
}

class watched_fd : public caf::io::network::event_handler {
 public:
  ~watched_fd() override { os_interface::here().close(std::exchange(fd_, -1)); }

  void removed_from_loop(caf::io::network::operation) final {}
  void graceful_shutdown() override { stop(); }

 protected:
  watched_fd(event_loop& loop, owned_fd fd) : event_handler(loop.backend(), fd.release()) {}

  void watch(readiness what, bool wanted) {
    if (wanted == is_watched(what)) return;
    (what == readiness::readable ? for_reading_ : for_writing_) = wanted;
    os_interface::here().watch(*this, what, wanted);
  }
  bool is_watched(readiness what) const { return what == readiness::readable ? for_reading_ : for_writing_; }

  // For those that only ever read.
  void start() { watch(readiness::readable, true); }
  void stop() {
    state_.reading = false;
    watch(readiness::readable, false);
  }
  bool is_stopped() const { return !state_.reading; }

 private:
  bool for_reading_ = false, for_writing_ = false;
};

}  // namespace troupe::net
