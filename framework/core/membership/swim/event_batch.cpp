#include "membership/swim/event_batch.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::membership {

void event_batch::add(event new_event, release_mode release_timing, const options& settings) {
  pending_.push_back(std::move(new_event));
  if (release_timing == release_mode::immediate)
    next_release_ = time_point::min();
  else if (next_release_ == never)
    next_release_ = last_release_ + settings.event_interval;
}

void event_batch::release(const options& settings, const open_suspicions& suspicions, time_point now,
                          std::vector<event>& events) {
  if (pending_.empty() || now < next_release_) return;
  const auto is_death = [](const event& pending) { return pending.kind == event_kind::died; };
  if (settings.event_interval > 0s && suspicions.has_confirmed() && std::ranges::all_of(pending_, is_death)) {
    if (death_batch_deadline_ == never) death_batch_deadline_ = now + settings.death_batch_window;
    next_release_ = std::min(now + settings.event_interval, death_batch_deadline_);
    if (now < death_batch_deadline_) return;
  }
  release_all(now, events);
}

void event_batch::release_all(time_point now, std::vector<event>& events) {
  if (pending_.empty()) return;
  death_batch_deadline_ = never;
  next_release_ = never;
  last_release_ = now;
  std::ranges::move(pending_, std::back_inserter(events));
  pending_.clear();
}

}  // namespace troupe::membership
