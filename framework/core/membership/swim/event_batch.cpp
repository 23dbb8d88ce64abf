#include "membership/swim/event_batch.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::membership {

void event_batch::add(event new_event, release_mode release_timing, const options& settings) {
  pending_.push_back(std::move(new_event));
  if (release_timing == release_mode::immediate)
    alarms_.set(alarm::release, time_point::min());
  else if (!alarms_.is_set(alarm::release))
    alarms_.set(alarm::release, last_release_ + settings.event_interval);
}

bool event_batch::has_only_deaths() const {
  return std::all_of(pending_.begin(), pending_.end(),
                     [](const event& pending) { return pending.kind == event_kind::died; });
}

void event_batch::release(const options& settings, const open_suspicions& suspicions, time_point now,
                          std::vector<event>& events) {
  if (pending_.empty() || !alarms_.is_due(alarm::release, now)) return;
  if (settings.event_interval > 0s && suspicions.has_confirmed() && has_only_deaths()) {
    if (death_batch_deadline_ == never) death_batch_deadline_ = now + settings.death_batch_window;
    alarms_.set(alarm::release, std::min(now + settings.event_interval, death_batch_deadline_));
    if (now < death_batch_deadline_) return;
  }
  release_all(now, events);
}

void event_batch::release_all(time_point now, std::vector<event>& events) {
  if (pending_.empty()) return;
  death_batch_deadline_ = never;
  alarms_.clear(alarm::release);
  last_release_ = now;
  if (events.empty())
    events.swap(pending_);
  else
    std::move(pending_.begin(), pending_.end(), std::back_inserter(events));
  pending_.clear();
}

}  // namespace troupe::membership
