#include "virtual_actors/timer_set.hpp"

#include <algorithm>

namespace troupe::virtual_actors {

bool appointment::fires(std::uint64_t now) const {
  const auto late = every > 0 ? (now - due) % every : now - due;
  return missed != missed_policy::skip || late <= to_micros(5s);
}

bool timer_set::set(std::string_view name, std::optional<schedule> when, std::uint64_t now) {
  if (!when) return by_name.erase(std::string(name)) > 0;
  const auto every = when->period > 0s ? to_micros(std::max<duration>(when->period, 1ms)) : 0;
  by_name[std::string(name)] = {now + to_micros(when->delay), every, when->missed};
  return true;
}

const timer_set::entry* timer_set::first() const {
  const auto found = std::min_element(by_name.begin(), by_name.end(), [](const auto& one, const auto& other) {
    return one.second.next_try() < other.second.next_try();
  });
  return found != by_name.end() ? &*found : nullptr;
}

bool timer_set::pass(const entry& fired, std::uint64_t now) {
  const auto found = by_name.find(fired.first);
  if (found == by_name.end() || found->second != fired.second) return false;
  auto& next = found->second;
  if (next.every == 0)
    by_name.erase(found);
  else
    next.due += next.every * (next.missed == missed_policy::catch_up ? 1 : (now - next.due) / next.every + 1);
  return true;
}

}  // namespace troupe::virtual_actors
