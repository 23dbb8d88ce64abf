#include "membership/swim/event_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::membership {

void event_history::record(const membership::event& new_event, std::string reporter_name, time_point now) {
  const auto service_count = new_event.subject.registration.services.size();
  past_event entry{++last_number_,    now,           new_event.kind,
                   new_event.subject, service_count, std::move(reporter_name)};
  entry.subject.registration.services.clear();
  if (events_.size() == max_events) events_.pop_front();
  events_.push_back(std::move(entry));
}

std::vector<past_event> event_history::events_after(std::uint64_t number) const {
  const auto first = std::find_if(events_.begin(), events_.end(),
                                  [number](const past_event& entry) { return entry.number > number; });
  return {first, events_.end()};
}

}  // namespace troupe::membership
