// The clock that reminders, delayed messages and expiry follow. It is the wall clock, except that it ignores
// a jump until the jump has lasted for a minute. A clock that is briefly wrong therefore fires nothing early,
// and does not postpone periodic reminders. Times are in microseconds.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>

#include <troupe/time.hpp>

namespace troupe::virtual_actors {

class reminder_clock {
 public:
  /// Returns the time since the Unix epoch, given readings of the monotonic clock and the wall clock.
  std::uint64_t read(std::uint64_t monotonic, std::uint64_t wall) {
    constexpr auto smallest_jump = static_cast<std::int64_t>(to_micros(1s));
    const auto offset = static_cast<std::int64_t>(wall - monotonic);
    if (offset_ && std::abs(offset - *offset_) >= smallest_jump) {
      if (!jumped_at_) jumped_at_ = monotonic;
      if (monotonic - *jumped_at_ < to_micros(1min)) return monotonic + static_cast<std::uint64_t>(*offset_);
    }
    offset_ = offset;
    jumped_at_.reset();
    return wall;
  }

 private:
  std::optional<std::int64_t> offset_;      // the accepted difference between the two clocks
  std::optional<std::uint64_t> jumped_at_;  // on the monotonic clock
};

}  // namespace troupe::virtual_actors
