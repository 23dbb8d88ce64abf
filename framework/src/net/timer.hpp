// One alarm on the event loop, by timerfd: no thread, no lock, no queue. An actor keeps one and arms it for
// whatever of its own is due next.
#pragma once

#include <functional>

#include <troupe/base/time.hpp>

#include "net/event_loop.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

class timer final : public watched_fd {
 public:
  timer(event_loop& loop, std::function<void()> rings);

  using watched_fd::start;
  using watched_fd::stop;

  /// Rings once, at `when` or at an earlier time it was armed for already; `never` changes nothing.
  void ring_by(time_point when);

  void handle_event(caf::io::network::operation what) override;

 private:
  event_loop& loop_;
  std::function<void()> rings_;
  time_point armed_ = never;
};

}  // namespace troupe::net
