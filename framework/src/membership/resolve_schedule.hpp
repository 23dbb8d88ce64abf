// Decides when seed names are resolved again. Sans-IO and not thread-safe.
//
// A node that is in contact with its cluster resolves every `period`. A node that has not joined yet resolves
// every `retry`. A node that has lost contact with all members resolves at once, because they may have been
// replaced at new addresses. It then waits a quarter of the time since the loss, but at least `retry` and at
// most `period`, so that a node that stays alone returns to the normal rate.
#pragma once

#include <algorithm>

#include <troupe/base/time.hpp>

namespace troupe::membership {

class resolve_schedule {
 public:
  /// Nothing is due while a lookup is in flight.
  void lookup_started() { resolved_at_ = never; }
  void lookup_finished(bool has_joined, time_point now) {
    resolved_at_ = now;
    has_joined_ = has_joined;
  }
  /// Reports whether the node reaches any other member. A node that never did has not lost contact.
  void set_contact(bool has_contact, time_point now) {
    if (has_contact)
      lost_at_ = never;
    else if (had_contact_)
      lost_at_ = now;
    had_contact_ = has_contact;
  }
  bool has_lost_contact() const { return lost_at_ != never; }

  /// The time of the next lookup, or `never`.
  time_point next(duration retry, duration period) const {
    if (resolved_at_ == never) return never;
    if (!has_joined_) return resolved_at_ + retry;
    if (!has_lost_contact()) return resolved_at_ + period;
    return resolved_at_ + std::min(std::max((resolved_at_ - lost_at_) / 4, retry), period);
  }

 private:
  time_point resolved_at_ = never;
  time_point lost_at_ = never;
  bool has_joined_ = false;
  bool had_contact_ = false;
};

}  // namespace troupe::membership
