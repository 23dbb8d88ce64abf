#include "dashboard/core/service_graph.hpp"

#include <algorithm>
#include <map>

#include "dashboard/core/text_format.hpp"

namespace troupe::dashboard {

namespace {

/// Returns the mean network time of the current requests to `service`, in seconds.
double network_seconds_of(const cluster_history& history, const std::string& service) {
  network_counts network;
  for (const auto& [node, replica] : history.services().at(service).replicas)
    add(network, sum_since(replica.intervals, history.window_start()).network);
  return network.mean();
}

/// Returns true if `caller` has ever called a service whose calls currently time out.
bool has_dependency_with_timeouts(const cluster_history& history, const std::string& caller) {
  return std::ranges::any_of(history.services(), [&](const auto& entry) {
    const auto& [server, client] = entry.second.current;
    return entry.first != caller && server.callers.contains(caller) &&
           client.calls.by_code[static_cast<std::size_t>(code::deadline_exceeded)] >= min_calls;
  });
}

}  // namespace

std::vector<graph_edge> edges_of(const cluster_history& history) {
  std::vector<graph_edge> edges;
  for (const auto& [name, service] : history.services())
    for (const auto& [caller, counts] : service.current.server.callers)
      if (counts.calls.total() > 0) edges.push_back({caller, name, counts});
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
    const double seconds =
        edge.counts.seconds + edge.counts.calls.total() * network_seconds_of(history, edge.service);
    self_seconds[edge.service] += seconds;
    self_seconds[edge.caller] -= seconds - edge.counts.background_seconds;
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
  // A replica does not measure a request that it never completes, so the wait for it would count as the
  // calling service's self time.
  if (has_dependency_with_timeouts(history, slowest)) return std::nullopt;
  return bottleneck{slowest, "Requests spend " + format_percent(seconds / total) + " of their time in it."};
}

}  // namespace troupe::dashboard
