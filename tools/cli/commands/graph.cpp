// `troupe graph` shows which services call each other, and at what rate. Each replica counts its requests per
// calling service; this command reads those counters twice and reports the increase.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "../../lib/until_interrupted.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

struct edge_traffic {
  std::uint64_t completed = 0, failed = 0, total_micros = 0;

  void add(const edge_traffic& other) {
    completed += other.completed;
    failed += other.failed;
    total_micros += other.total_micros;
  }
  /// Returns the increase since `before`. If a counter has decreased, the replica was restarted, and the
  /// current values are returned unchanged.
  edge_traffic since(const edge_traffic& before) const {
    if (before.completed > completed || before.total_micros > total_micros) return *this;
    return {completed - before.completed, failed - std::min(before.failed, failed),
            total_micros - before.total_micros};
  }
  std::uint64_t mean_micros() const { return completed > 0 ? total_micros / completed : 0; }
};

/// An edge of the call graph: (calling service, called service). The first name is empty if the caller is not
/// a service, such as an external client.
using edge = std::pair<std::string, std::string>;
using call_graph = std::map<edge, edge_traffic>;

std::map<std::pair<std::string, edge>, edge_traffic> fetch_edge_counters(const connection& cluster,
                                                                         bool should_warn) {
  std::map<std::pair<std::string, edge>, edge_traffic> counters;  // Keyed by node name and edge.
  const auto nodes = cluster.live_members();
  const auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin().services().to_node(member.id.node).timeout(admin_call_timeout);
  });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!responses[i]) {
      if (should_warn) warn_node_missing(nodes[i].name, responses[i].error());
      continue;
    }
    for (const auto service : responses[i]->getServices())
      for (const auto caller : service.getCallers())
        if (const auto name = text_of(service.getName()); name != admin_service_name)
          counters[{nodes[i].name, {text_of(caller.getService()), name}}] = {
              caller.getCompleted(), caller.getFailed(), caller.getTotalDurationMicros()};
  }
  return counters;
}

struct graph_sample {
  call_graph graph;
  double seconds = 0;  // Time between the two counter readings. Ctrl-C ends the sampling early.
};

graph_sample sample_call_graph(const connection& cluster, duration sample_time) {
  const auto before = fetch_edge_counters(cluster, true);
  const auto start_time = std::chrono::steady_clock::now();
  const until_interrupted interrupt_guard(sample_time);
  interrupt_guard.pause(sample_time);
  call_graph graph;
  const auto after = fetch_edge_counters(cluster, false);
  const double seconds = to_seconds(std::chrono::steady_clock::now() - start_time);
  for (const auto& [key, stats] : after) {
    const auto previous = before.find(key);
    const auto delta = previous == before.end() ? stats : stats.since(previous->second);
    if (delta.completed > 0) graph[key.second].add(delta);
  }
  return {std::move(graph), seconds};
}

/// Estimates the critical path, the chain of services in which requests spend the most time. Starting from
/// the external clients, repeatedly follows the outgoing edge with the largest total call duration. The
/// result is approximate, because totals do not show which calls ran in parallel.
std::vector<std::string> critical_path(const call_graph& graph) {
  std::vector<std::string> path;
  for (std::string current;; current = path.back()) {
    const call_graph::value_type* longest = nullptr;
    for (const auto& entry : graph) {
      const auto& [caller, callee] = entry.first;
      if (caller != current || std::find(path.begin(), path.end(), callee) != path.end()) continue;
      if (longest == nullptr || entry.second.total_micros > longest->second.total_micros) longest = &entry;
    }
    if (longest == nullptr) return path;
    path.push_back(longest->first.second);
  }
}

/// Prints the call graph as a tree, with each service indented below its callers. If a service appears more
/// than once, its callees are listed only the first time.
class service_tree {
 public:
  service_tree(const call_graph& graph, double seconds) : graph_(graph), seconds_(seconds) {}

  void print() {
    add_callees("", 0, 0);
    // Add the services that are not reachable from an external caller, such as those in a cycle.
    for (const auto& [key, stats] : graph_)
      if (std::find(expanded_.begin(), expanded_.end(), key.second) == expanded_.end())
        add_service(key.second, stats, 0, 0);
    rows_.print();
  }

 private:
  void add_callees(const std::string& caller, std::uint64_t caller_calls, std::size_t depth) {
    std::vector<std::pair<const edge*, const edge_traffic*>> callees;
    for (const auto& [key, stats] : graph_)
      if (key.first == caller) callees.emplace_back(&key, &stats);
    // List the callee with the largest total duration first.
    std::stable_sort(callees.begin(), callees.end(), [](const auto& a, const auto& b) {
      return a.second->total_micros > b.second->total_micros;
    });
    for (const auto& [key, stats] : callees) add_service(key->second, *stats, caller_calls, depth);
  }
  void add_service(const std::string& service, const edge_traffic& stats, std::uint64_t caller_calls,
                   std::size_t depth) {
    const bool is_repeated = std::find(expanded_.begin(), expanded_.end(), service) != expanded_.end();
    const auto failed_percent =
        100. * static_cast<double>(stats.failed) / static_cast<double>(stats.completed);
    rows_.add_row(
        {std::string(2 * depth, ' ') + service + (is_repeated ? " (see above)" : ""),
         format_fixed(static_cast<double>(stats.completed) / seconds_, 1),
         caller_calls > 0
             ? format_fixed(static_cast<double>(stats.completed) / static_cast<double>(caller_calls), 2)
             : "-",
         format_micros(stats.mean_micros()),
         stats.failed > 0 ? cell(format_fixed(failed_percent, 1) + " %", color::yellow) : cell("-")});
    if (is_repeated) return;
    expanded_.push_back(service);
    std::uint64_t total_calls = 0;
    for (const auto& [key, other] : graph_)
      if (key.second == service) total_calls += other.completed;
    add_callees(service, total_calls, depth + 1);
  }

  const call_graph& graph_;
  double seconds_;
  std::vector<std::string> expanded_;
  table rows_{{{"SERVICE"},
               {"CALLS/S", align::right},
               {"FAN-OUT", align::right},
               {"MEAN LATENCY", align::right},
               {"ERRORS", align::right}}};
};

void show_graph(const common_options& common, duration sample_time) {
  const connection cluster(common);
  const auto [graph, seconds] = sample_call_graph(cluster, sample_time);
  const auto path = critical_path(graph);
  if (common.format == format::table) {
    if (graph.empty()) return print_line("no calls were observed");
    service_tree(graph, seconds).print();
    if (path.size() > 1) print_line("critical path: " + join_strings(path, " -> "));
    return;
  }
  json edges = json::array();
  for (const auto& [key, stats] : graph)
    edges.push_back(json::object({{"from", key.first},
                                  {"to", key.second},
                                  {"callsPerSecond", static_cast<double>(stats.completed) / seconds},
                                  {"failed", stats.failed},
                                  {"meanMicros", stats.mean_micros()}}));
  print_json(json::object({{"calls", std::move(edges)}, {"criticalPath", path}}));
}

}  // namespace

void add_graph_command(command_line& cli) {
  const auto sample_time = std::make_shared<duration>(std::chrono::seconds(1));
  auto* command =
      cli.add_command("graph", "Show the service call graph with rates, latencies and the critical path",
                      "  troupe graph\n  troupe graph --duration 10s -o json\n",
                      [&common = cli.common, sample_time] { show_graph(common, *sample_time); });
  add_duration_option(command, "--duration", *sample_time, "how long to sample traffic (default: 1s)");
}

}  // namespace troupe::command
