// A fixed set of named deadlines.
//
// A class with several deadlines stores them here rather than in separate fields, so that it cannot overlook
// one when it computes its next wake-up time. `Name` is an enum class whose enumerators start at 0 and end
// with `count`.
//
//   enum class deadline { probe, resend, count };
//   deadline_set<deadline> deadlines;
//   deadlines.set(deadline::probe, now + 1s);
//   if (deadlines.take_if_due(deadline::probe, now)) send_probe();
//   const time_point wake_up_time = deadlines.next();
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

#include <troupe/time.hpp>

namespace troupe {

template <class Name>
class deadline_set {
 public:
  deadline_set() { deadlines_.fill(never); }

  void set(Name name, time_point time) { slot(name) = time; }
  /// Sets the deadline to `time` unless it is already earlier.
  void set_no_later_than(Name name, time_point time) { slot(name) = std::min(slot(name), time); }
  void clear(Name name) { slot(name) = never; }

  /// Returns the time of the deadline `name`, or `never` if that deadline is not set.
  time_point at(Name name) const { return deadlines_[static_cast<std::size_t>(name)]; }
  bool is_set(Name name) const { return at(name) != never; }
  bool is_due(Name name, time_point now) const { return at(name) <= now; }
  /// If the deadline is due, clears it and returns true. Otherwise leaves it unchanged and returns false.
  bool take_if_due(Name name, time_point now) {
    if (!is_due(name, now)) return false;
    clear(name);
    return true;
  }
  /// Returns the earliest deadline, or `never` if no deadline is set.
  time_point next() const { return *std::min_element(deadlines_.begin(), deadlines_.end()); }

 private:
  time_point& slot(Name name) { return deadlines_[static_cast<std::size_t>(name)]; }

  std::array<time_point, static_cast<std::size_t>(Name::count)> deadlines_;
};

}  // namespace troupe
