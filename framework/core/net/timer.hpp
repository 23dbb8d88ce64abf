// A one-shot timer on the event loop. It is backed by a timerfd, so it needs no thread, lock or queue. An
// actor typically owns one timer and arms it for its earliest deadline.
#pragma once

#include <functional>

#include <troupe/time.hpp>

#include "net/event_loop.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

class timer final : public watched_fd {
 public:
  timer(event_loop& loop, std::function<void()> on_expiry);

  using watched_fd::start;
  using watched_fd::stop;

  /// Arms the timer to fire once at `deadline`, unless it is already armed for an earlier time. Passing
  /// `never` has no effect.
  void fire_by(time_point deadline);

  void handle_event(readiness event) override;

 private:
  std::function<void()> on_expiry_;
  time_point deadline_ = never;
};

}  // namespace troupe::net
