// When a stream whose replica was lost is asked of another one: at once, and with growing pauses where
// nothing comes of it. Where several were lost without a single item between, the stream itself may be what
// ends them: then it is given up.
#pragma once

#include <chrono>
#include <optional>

#include <troupe/base/time.hpp>

namespace troupe::streaming {

class resume_backoff {
 public:
  static constexpr unsigned losses_max = 4;  // one after the other

  /// An item has come.
  void progressed() { losses_ = 0; }
  /// Its replica is lost. How long to wait; none: not again.
  std::optional<duration> lost(time_point now) {
    if (now - last_ > sound) losses_ = 0;
    last_ = now;
    if (losses_ == losses_max) return std::nullopt;
    return losses_++ == 0 ? duration{0} : first_pause * (1u << (losses_ - 2));
  }

 private:
  static constexpr duration first_pause = std::chrono::milliseconds(100);
  /// Whoever held it for so long did not end by it.
  static constexpr duration sound = std::chrono::seconds(10);

  unsigned losses_ = 0;
  time_point last_{};
};

}  // namespace troupe::streaming
