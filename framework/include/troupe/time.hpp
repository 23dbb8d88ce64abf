// Time types: durations and monotonic time points with nanosecond resolution.
//
// The `monotonic` clock type deliberately has no `now()`. Modules that do no I/O (see framework/layers.txt)
// receive the current time as an argument and cannot read a clock by accident, so simulations can run them in
// virtual time. Services read the time with `steady_now()` from <troupe/clock.hpp>.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <troupe/result.hpp>

namespace troupe {

/// A signed count of nanoseconds. Its range is 292 years, so sums of realistic timeouts cannot overflow.
using duration = std::chrono::nanoseconds;

/// A parameter that accepts the same `std::chrono` durations as `duration` does. A value outside the range of
/// `duration`, such as the maximum of `std::chrono::hours`, becomes its maximum or minimum instead of
/// overflowing.
class saturated_duration {
 public:
  constexpr saturated_duration() = default;
  template <class Rep, class Period>
  requires std::is_convertible_v<std::chrono::duration<Rep, Period>, duration>
  constexpr saturated_duration(std::chrono::duration<Rep, Period> value) {
    constexpr auto limit =
        std::chrono::duration_cast<std::chrono::duration<duration::rep, Period>>(duration::max()).count();
    value_ = std::cmp_greater(value.count(), limit) ? duration::max()
             : std::cmp_less(value.count(), -limit) ? -duration::max()
                                                    : duration(value);
  }
  constexpr operator duration() const { return value_; }

 private:
  duration value_{0};
};

/// The clock type of `time_point`.
struct monotonic {
  using rep = std::chrono::nanoseconds::rep;
  using period = std::chrono::nanoseconds::period;
  using duration = std::chrono::nanoseconds;
  using time_point = std::chrono::time_point<monotonic, std::chrono::nanoseconds>;
  static constexpr bool is_steady = true;
};

/// A point in monotonic time. Time points of different processes are not comparable.
using time_point = monotonic::time_point;

/// A time point later than any other. Use it to mean "no deadline".
inline constexpr time_point never = time_point::max();

using namespace std::chrono_literals;

constexpr double to_seconds(duration value) { return std::chrono::duration<double>(value).count(); }
constexpr double to_millis(duration value) {
  return std::chrono::duration<double, std::milli>(value).count();
}

/// Converts to whole microseconds, the unit of durations on the wire. Negative durations become 0.
constexpr std::uint64_t to_micros(duration value) {
  const auto count = std::chrono::duration_cast<std::chrono::microseconds>(value).count();
  return count > 0 ? static_cast<std::uint64_t>(count) : 0;
}

/// Saturates like `saturated_duration`.
constexpr duration from_seconds(double seconds) {
  constexpr double limit = 9.2e9;
  if (seconds >= limit || seconds <= -limit) return seconds > 0 ? duration::max() : -duration::max();
  return std::chrono::duration_cast<duration>(std::chrono::duration<double>(seconds));
}

/// Parses a duration such as "250us", "300ms", "1.5s", "2m" or "1h". Returns `invalid_argument` if `text` is
/// malformed, negative or longer than 24 h.
result<duration> parse_duration(std::string_view text);

/// Formats a duration for display, in a suitable unit and with at most three significant digits: "300 ms",
/// "4.1 s".
std::string format_duration(duration value);

}  // namespace troupe
