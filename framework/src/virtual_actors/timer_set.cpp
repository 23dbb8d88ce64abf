#include "virtual_actors/timer_set.hpp"

#include <algorithm>

namespace troupe::virtual_actors {

bool scheduled_timer::should_fire(std::uint64_t now) const {
  const auto lateness = period > 0 ? (now - due) % period : now - due;
  return missed != missed_policy::skip || lateness <= to_micros(5s);
}

bool timer_set::set(std::string_view name, std::optional<schedule> timing, std::uint64_t now) {
  if (!timing) return by_name.erase(std::string(name)) > 0;
  const auto period = timing->period > 0s ? to_micros(std::max<duration>(timing->period, 1ms)) : 0;
  by_name[std::string(name)] = {now + to_micros(timing->delay), period, timing->missed};
  return true;
}

const timer_set::entry* timer_set::earliest() const {
  const auto found =
      std::min_element(by_name.begin(), by_name.end(), [](const auto& left, const auto& right) {
        return left.second.next_attempt() < right.second.next_attempt();
      });
  return found != by_name.end() ? &*found : nullptr;
}

bool timer_set::advance(const entry& fired, std::uint64_t now) {
  const auto found = by_name.find(fired.first);
  if (found == by_name.end() || found->second != fired.second) return false;
  auto& timer = found->second;
  if (timer.period == 0)
    by_name.erase(found);
  else
    timer.due +=
        timer.period * (timer.missed == missed_policy::catch_up ? 1 : (now - timer.due) / timer.period + 1);
  return true;
}

}  // namespace troupe::virtual_actors
