#include "gateway/dashboard/core/service_graph.hpp"

#include <algorithm>
#include <map>

#include "gateway/dashboard/core/text_format.hpp"

namespace troupe::dashboard {

std::vector<graph_edge> edges_of(const cluster_history& history) {
  std::vector<graph_edge> edges;
  for (const auto& [name, service] : history.services())
    for (const auto& [caller, counts] : service.current.server.callers)
      if (counts.calls > 0) edges.push_back({caller, name, counts});
  return edges;
}

std::optional<bottleneck> find_bottleneck(const cluster_history& history) {
  const auto shed_by = [](const auto& service) { return service.second.current.server.totals.total_shed(); };
  const auto shedding = std::ranges::max_element(history.services(), {}, shed_by);
  if (shedding != history.services().end() && shed_by(*shedding) >= min_calls)
    return bottleneck{shedding->first, "It is shedding load."};

  constexpr double clear_lead = 1.5;
  std::map<std::string, double> self_seconds;
  for (const auto& edge : edges_of(history)) {
    self_seconds[edge.service] += edge.counts.seconds;
    self_seconds[edge.caller] -= edge.counts.seconds;
  }
  // A self time is negative if the service makes calls in parallel.
  std::erase_if(self_seconds, [](const auto& service) { return service.second <= 0; });
  if (self_seconds.empty()) return std::nullopt;
  double total = 0;
  for (const auto& [name, seconds] : self_seconds) total += seconds;
  const auto& [slowest, seconds] =
      *std::ranges::max_element(self_seconds, {}, [](const auto& service) { return service.second; });
  for (const auto& [name, other_seconds] : self_seconds)
    if (name != slowest && seconds < clear_lead * other_seconds) return std::nullopt;
  return bottleneck{slowest, "Requests spend " + format_percent(seconds / total) + " of their time in it."};
}

}  // namespace troupe::dashboard
