// The timers, or the reminders, of one actor. Times are microseconds, of whichever clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/schedule.hpp>

namespace troupe::virtual_actors {

struct appointment {
  std::uint64_t due = 0;
  std::uint64_t every = 0;
  troupe::missed_policy missed = missed_policy::coalesce;
  std::uint64_t not_before = 0;  // after it has failed

  std::uint64_t next_try() const { return std::max(due, not_before); }
  /// False where it is skipped. REQUIRES: it is due.
  bool fires(std::uint64_t now) const;

  friend bool operator==(const appointment&, const appointment&) = default;
};

struct timer_set {
  using entry = std::pair<const std::string, appointment>;
  std::map<std::string, appointment, std::less<>> by_name;

  /// Without a schedule it is cancelled. False where that changes nothing.
  bool set(std::string_view name, std::optional<schedule> when, std::uint64_t now);
  /// What is tried next; null where there is nothing.
  const entry* first() const;
  /// It was fired, or skipped, at `now`. False where it was set anew or cancelled meanwhile, which stands.
  bool pass(const entry& fired, std::uint64_t now);
};

}  // namespace troupe::virtual_actors
