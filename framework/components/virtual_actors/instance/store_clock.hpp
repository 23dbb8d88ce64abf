// Follows the store's clock, which all replicas use for reminders, messages, expiry and terms. It ignores a
// jump until the jump has lasted for a minute. A clock that is briefly wrong therefore fires nothing early,
// and does not postpone periodic reminders. Times are in microseconds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include <troupe/time.hpp>

namespace troupe::virtual_actors {

class store_clock {
 public:
  /// Starts from this node's wall clock.
  store_clock(std::uint64_t wall, time_point now) : offset_(difference(wall, now)) {}

  /// Returns what must be added to the monotonic clock to get the time since the Unix epoch.
  std::int64_t offset() const { return offset_; }
  /// Makes the smallest correction that agrees with a `reading` that was taken between `started` and `now`.
  void observe(std::uint64_t reading, time_point started, time_point now) {
    const auto corrected = std::clamp(offset_, difference(reading, now), difference(reading, started));
    if (std::chrono::microseconds(std::abs(corrected - offset_)) >= 1s && has_reading_) {
      jumped_at_ = std::min(jumped_at_, now);
      if (now - jumped_at_ < 1min) return;
    }
    offset_ = corrected, has_reading_ = true, jumped_at_ = never;
  }

 private:
  static std::int64_t difference(std::uint64_t wall, time_point monotonic) {
    return static_cast<std::int64_t>(wall - to_micros(monotonic.time_since_epoch()));
  }

  std::int64_t offset_;
  bool has_reading_ = false;
  time_point jumped_at_ = never;
};

}  // namespace troupe::virtual_actors
