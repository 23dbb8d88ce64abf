#include "verdict_judge.hpp"

#include <algorithm>

namespace troupe::simulator {

void verdict_judge::remember(const network& links, time_point now) {
  while (!past_.empty() && past_.front().first < now - memory) past_.pop_front();
  past_.emplace_back(now, links);
}

bool verdict_judge::is_wrong(std::uint32_t observer, std::uint32_t subject,
                             const std::vector<std::uint32_t>& responsive, const network& links,
                             time_point now) const {
  const auto are_linked = [&](std::uint32_t a, std::uint32_t b) {
    return a == b || (links.are_linked(a, b) && std::ranges::all_of(past_, [&](const auto& state) {
                        return state.first < now - memory || state.second.are_linked(a, b);
                      }));
  };
  // An observer that resumes from a pause first reads the verdicts of the time in between.
  if (std::ranges::count(responsive, subject) == 0 || std::ranges::count(responsive, observer) == 0)
    return false;
  std::size_t neighbors = 0;
  bool has_path = false;
  for (const auto node : responsive) {
    if (!are_linked(node, subject)) continue;
    ++neighbors;
    has_path = has_path || are_linked(observer, node);
  }
  return has_path && 2 * neighbors > responsive.size();
}

}  // namespace troupe::simulator
