// A bounded log of the most recent membership events on this node. Operators use it to follow changes, or to
// review them afterwards.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "membership/swim/member.hpp"

namespace troupe::membership {

struct past_event {
  std::uint64_t number = 0;  // consecutive, starting at 1 when the node starts
  time_point time{};
  event_kind kind{};
  member subject;                 // the member after the event, without its list of services
  std::size_t service_count = 0;  // how many services the member hosted
  std::string reporter_name;      // who reported a `suspected` or `died` event; empty if unknown
};

class event_history {
 public:
  static constexpr std::size_t max_events = 256;  // older events are dropped

  void record(const event& new_event, std::string reporter_name, time_point now) {
    const auto service_count = new_event.subject.registration.services.size();
    past_event entry{++last_number_,    now,           new_event.kind,
                     new_event.subject, service_count, std::move(reporter_name)};
    entry.subject.registration.services.clear();
    if (events_.size() == max_events) events_.pop_front();
    events_.push_back(std::move(entry));
  }
  /// Records that an observer has seen `changed` change at `now`. An observer gets member records instead of
  /// events, so the kind of event is inferred.
  void record_observed(const member& changed, std::string reporter_name, time_point now) {
    const auto kind = [&] {
      if (changed.state_since != now) return event_kind::changed;
      if (changed.state == state::suspect) return event_kind::suspected;
      if (changed.state == state::dead) return event_kind::died;
      if (changed.state == state::left) return event_kind::left;
      const bool is_known = std::ranges::any_of(
          events_, [&](const past_event& entry) { return entry.subject.id == changed.id; });
      return is_known ? event_kind::refuted : event_kind::joined;
    }();
    record({kind, changed}, std::move(reporter_name), now);
  }
  /// Returns the retained events whose number is greater than `number`, oldest first.
  std::vector<past_event> events_after(std::uint64_t number) const {
    return {std::ranges::upper_bound(events_, number, {}, &past_event::number), events_.end()};
  }
  std::uint64_t last_number() const { return last_number_; }

 private:
  std::deque<past_event> events_;
  std::uint64_t last_number_ = 0;
};

}  // namespace troupe::membership
