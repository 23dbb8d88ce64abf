#include "virtual_actors/timer_set.hpp"

#include <algorithm>

namespace troupe::virtual_actors {

bool scheduled_timer::should_fire(std::uint64_t now) const {
  const auto lateness = period > 0 ? (now - due) % period : now - due;
  return missed != missed_policy::skip || lateness <= to_micros(5s);
}

bool timer_set::set(std::string_view name, std::optional<schedule> timing, std::uint64_t now,
                    std::string_view payload) {
  if (!timing) return by_name.erase(std::string(name)) > 0;
  const auto period = timing->period > 0s ? to_micros(std::max<duration>(timing->period, 1ms)) : 0;
  by_name[std::string(name)] = {now + to_micros(timing->delay), period, timing->missed, std::string(payload)};
  return true;
}

const timer_set::entry* timer_set::earliest() const {
  const entry* found = nullptr;
  for (const auto& candidate : by_name)
    if (!candidate.second.retry.is_dead &&
        (found == nullptr || candidate.second.next_attempt() < found->second.next_attempt()))
      found = &candidate;
  return found;
}

bool timer_set::contains(const entry& fired) const {
  const auto found = by_name.find(fired.first);
  return found != by_name.end() && found->second == fired.second;
}

void timer_set::advance(const entry& fired, std::uint64_t now) {
  if (!contains(fired)) return;
  const auto found = by_name.find(fired.first);
  auto& timer = found->second;
  timer.retry = {};
  if (timer.period == 0)
    by_name.erase(found);
  else
    timer.due +=
        timer.period * (timer.missed == missed_policy::catch_up ? 1 : (now - timer.due) / timer.period + 1);
}

}  // namespace troupe::virtual_actors
