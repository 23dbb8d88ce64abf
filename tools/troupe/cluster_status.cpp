#include "cluster_status.hpp"

#include <algorithm>
#include <optional>
#include <thread>

#include "cluster_view/status_reader.hpp"
#include "fan_out.hpp"

namespace troupe::command {

node_statuses fetch_statuses(const connection& cluster, const std::vector<membership::member>& members,
                             unreachable_nodes on_unreachable) {
  const auto responses = fan_out(members, [&](const auto& member) {
    // A burst would delay the calls of the nodes that share a core.
    std::this_thread::sleep_for(std::min<duration>(10ms, duration(500ms) / std::ssize(members)));
    return cluster.admin().status().to_node(member.id.node).timeout(admin_call_timeout);
  });
  node_statuses statuses;
  for (std::size_t i = 0; i < members.size(); ++i) {
    auto status = responses[i] ? read_status(*responses[i], time_point{}) : error(responses[i].error());
    if (status)
      statuses.emplace(members[i].name, *std::move(status));
    else if (on_unreachable == unreachable_nodes::warn)
      warn_node_missing(members[i].name, status.error());
  }
  return statuses;
}

traffic_sampler::traffic_sampler(const connection& cluster, std::string node)
    : cluster_(cluster),
      node_(std::move(node)),
      statuses_(fetch_statuses(cluster, cluster.live_members(node_))) {}

traffic_sample traffic_sampler::next() {
  auto previous = std::exchange(
      statuses_, fetch_statuses(cluster_, cluster_.live_members(node_), unreachable_nodes::ignore));
  const auto now = std::chrono::steady_clock::now();
  const duration elapsed = now - std::exchange(polled_at_, now);
  traffic_sample sample{.seconds = to_seconds(elapsed)};
  for (const auto& [name, status] : statuses_) {
    auto baseline = find_baseline(
        status, previous.contains(name) ? std::optional(previous.at(name)) : std::nullopt, elapsed);
    if (!baseline) continue;
    add(sample.gateways, increase(status.gateway, baseline->gateway, 1));
    for (const auto& [service, hosted] : status.hosted)
      sample.replicas[{service, name}] = increase(hosted.counters, baseline->hosted[service].counters, 1);
  }
  return sample;
}

cell format_error_rate(const cluster_view::call_counts& calls, error_code_display display) {
  if (calls.errors() <= 0) return "-";
  const auto code_name =
      display == error_code_display::shown ? " " + to_string(calls.most_common_error()) : "";
  return {format_fixed(100 * calls.error_share(), 1) + " %" + code_name, color::yellow};
}

}  // namespace troupe::command
