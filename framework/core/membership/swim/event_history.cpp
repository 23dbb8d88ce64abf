#include "membership/swim/event_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::membership {

void event_history::record(const event& new_event, std::string reporter_name, time_point now) {
  const auto service_count = new_event.subject.registration.services.size();
  past_event entry{++last_number_,    now,           new_event.kind,
                   new_event.subject, service_count, std::move(reporter_name)};
  entry.subject.registration.services.clear();
  if (events_.size() == max_events) events_.pop_front();
  events_.push_back(std::move(entry));
}

void event_history::record_observed(const member& changed, std::string reporter_name, time_point now) {
  const auto kind = [&] {
    if (changed.state_since != now) return event_kind::changed;
    if (changed.state == state::suspect) return event_kind::suspected;
    if (changed.state == state::dead) return event_kind::died;
    if (changed.state == state::left) return event_kind::left;
    const bool is_known =
        std::ranges::any_of(events_, [&](const past_event& entry) { return entry.subject.id == changed.id; });
    return is_known ? event_kind::refuted : event_kind::joined;
  }();
  record({kind, changed}, std::move(reporter_name), now);
}

std::vector<past_event> event_history::events_after(std::uint64_t number) const {
  const auto first = std::find_if(events_.begin(), events_.end(),
                                  [number](const past_event& entry) { return entry.number > number; });
  return {first, events_.end()};
}

}  // namespace troupe::membership
