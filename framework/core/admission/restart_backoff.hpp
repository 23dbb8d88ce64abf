// Exponential backoff for the restarts of a service instance. The delay starts at 100 ms and doubles with
// each crash, up to 10 s. It is reset if the instance ran for more than 10 s before it crashed.
#pragma once

#include <algorithm>
#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::admission {

class restart_backoff {
 public:
  void on_launch(time_point now) {
    launched_at_ = now;
    restart_at_ = never;
  }
  /// Returns the delay until the restart.
  duration on_crash(time_point now) {
    if (now - launched_at_ > 10s) delay_ = 0s;
    delay_ = std::clamp<duration>(2 * delay_, 100ms, 10s);
    restart_at_ = now + delay_;
    ++restarts_;
    return delay_;
  }
  void cancel_restart() { restart_at_ = never; }

  /// Returns `never` unless the instance is waiting to be restarted.
  time_point restart_at() const { return restart_at_; }
  std::uint32_t restarts() const { return restarts_; }

 private:
  time_point launched_at_{}, restart_at_ = never;
  duration delay_{0};
  std::uint32_t restarts_ = 0;
};

}  // namespace troupe::admission
