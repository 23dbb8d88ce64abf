// Schedules the DNS lookups of seed nodes. Does no I/O and is not thread-safe.
//
// The interval depends on the node's situation (`period` and `retry` are the arguments of `next`):
// - In contact with its cluster: `period`.
// - Not joined yet: `retry`.
// - Contact with all members lost: a quarter of the time since the loss, clamped to between `retry` and
//   `period`. The first lookups come quickly, because the members may have been replaced at new addresses.
#pragma once

#include <algorithm>

#include <troupe/time.hpp>

namespace troupe::membership {

class resolve_schedule {
 public:
  /// Records that a DNS lookup has started. No further lookup is due until `lookup_finished` is called.
  void lookup_started() { resolved_at_ = never; }
  void lookup_finished(bool has_joined, time_point now) {
    resolved_at_ = now;
    has_joined_ = has_joined;
  }
  /// Records whether the node can reach any other member. A node that never had contact does not count as
  /// having lost it.
  void set_contact(bool has_contact, time_point now) {
    if (has_contact)
      lost_at_ = never;
    else if (had_contact_)
      lost_at_ = now;
    had_contact_ = has_contact;
  }

  /// Returns the time of the next lookup, or `never` if none is scheduled.
  time_point next(duration retry, duration period) const {
    if (resolved_at_ == never) return never;
    if (!has_joined_) return resolved_at_ + retry;
    if (lost_at_ == never) return resolved_at_ + period;
    return resolved_at_ + std::min(std::max((resolved_at_ - lost_at_) / 4, retry), period);
  }

 private:
  time_point resolved_at_ = never;
  time_point lost_at_ = never;
  bool has_joined_ = false;
  bool had_contact_ = false;
};

}  // namespace troupe::membership
