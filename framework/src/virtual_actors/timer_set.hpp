// A set of named timers, used for both the timers and the reminders of one actor. All times are in
// microseconds, on a clock that the caller chooses.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/schedule.hpp>

#include "virtual_actors/retry_state.hpp"

namespace troupe::virtual_actors {

struct scheduled_timer {
  std::uint64_t due = 0;
  std::uint64_t period = 0;  // 0 for a one-shot timer
  troupe::missed_policy missed = missed_policy::coalesce;
  // Only reminders use these two fields.
  std::string payload;
  retry_state retry;

  std::uint64_t next_attempt() const { return std::max(due, retry.not_before); }
  /// Returns false if this occurrence is so late that `missed_policy::skip` drops it.
  /// REQUIRES: the timer is due.
  bool should_fire(std::uint64_t now) const;

  friend bool operator==(const scheduled_timer&, const scheduled_timer&) = default;
};

struct timer_set {
  using entry = std::pair<const std::string, scheduled_timer>;
  std::map<std::string, scheduled_timer, std::less<>> by_name;

  /// Sets the timer `name`, or cancels it if `timing` is empty. Returns false if there was no timer to
  /// cancel.
  bool set(std::string_view name, std::optional<schedule> timing, std::uint64_t now,
           std::string_view payload = {});
  /// Returns the timer with the earliest next attempt, or null if there is none. Skips dead letters.
  const entry* earliest() const;
  /// Returns true if the timer of which `fired` is a copy has not been reset or cancelled since.
  bool contains(const entry& fired) const;
  /// Moves the timer `fired`, which was fired or skipped at `now`, to its next occurrence, or removes it if
  /// it is one-shot. `fired` is a copy made before the timer's handler ran. Does nothing if
  /// the timer has been reset or cancelled since.
  void advance(const entry& fired, std::uint64_t now);
};

}  // namespace troupe::virtual_actors
