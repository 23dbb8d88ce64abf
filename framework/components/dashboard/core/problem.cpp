#include "dashboard/core/problem.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::dashboard {

namespace {

auto find_same(std::vector<problem>& list, const problem& wanted) {
  return std::ranges::find_if(list, [&](const problem& entry) {
    return entry.kind == wanted.kind && entry.service == wanted.service && entry.node == wanted.node;
  });
}

bool is_worse(const problem& a, const problem& b) {
  return a.severity != b.severity ? a.severity == severity::critical : a.magnitude > b.magnitude;
}

}  // namespace

std::string_view to_string(problem_kind kind) {
  constexpr std::array names{"gateway_isolated",
                             "no_replicas",
                             "node_down",
                             "gateway_failures",
                             "gateway_connections",
                             "gateway_denials",
                             "store",
                             "load_shedding",
                             "timeouts",
                             "errors",
                             "latency",
                             "stuck",
                             "not_ready",
                             "ejected",
                             "slow",
                             "crash",
                             "node_restarted",
                             "stuck_messages",
                             "dead_letters",
                             "certificate",
                             "disagreement",
                             "no_status"};
  static_assert(names.size() == static_cast<std::size_t>(problem_kind::no_status) + 1);
  return names.at(static_cast<std::size_t>(kind));
}

void problem_log::update(std::vector<problem> current, time_point now) {
  constexpr duration reopen_window = 1min;
  std::ranges::stable_sort(current, {},
                           [](const problem& entry) { return std::pair(entry.severity, entry.kind); });
  // A problem that no longer fits into the list has not been resolved, so `current` is truncated afterwards.
  for (auto& previous : worst_)
    if (find_same(current, previous) == current.end())
      resolved_.emplace(resolved_.begin(), previous)->resolved_at = now;
  active_count_ = current.size();
  current.resize(std::min(current.size(), max_problems));

  std::vector<problem> worst;
  for (auto& entry : current) {
    std::optional<problem> earlier;
    if (const auto active = find_same(worst_, entry); active != worst_.end()) {
      earlier = *active;
    } else if (const auto ended = find_same(resolved_, entry);
               ended != resolved_.end() && ended->resolved_at >= now - reopen_window) {
      earlier = std::move(*ended);
      earlier->resolved_at.reset();
      resolved_.erase(ended);
    }
    entry.since = earlier ? earlier->since : now;
    worst.push_back(earlier && is_worse(*earlier, entry) ? *std::move(earlier) : entry);
  }
  active_ = std::move(current);
  worst_ = std::move(worst);
  std::erase_if(resolved_, [now](const problem& entry) { return entry.resolved_at <= now - retention; });
  resolved_.resize(std::min(resolved_.size(), max_problems));
}

}  // namespace troupe::dashboard
