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

#include "../cluster_status.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "../until_interrupted.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using cluster_view::caller_counts;

/// An edge of the call graph: (calling service, called service). The first name is empty if the caller is not
/// a service, such as an external client.
using edge = std::pair<std::string, std::string>;
using call_graph = std::map<edge, caller_counts>;

call_graph build_call_graph(const traffic_sample& sample) {
  call_graph graph;
  for (const auto& [replica, counters] : sample.replicas)
    for (const auto& [caller, counts] : counters.callers)
      if (!is_admin_service(replica.first) && counts.calls.total() > 0)
        add(graph[{caller, replica.first}], counts);
  return graph;
}

std::uint64_t mean_micros(const caller_counts& counts) {
  return static_cast<std::uint64_t>(std::min(counts.mean(), 1e9) * 1e6);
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
      if (longest == nullptr || entry.second.seconds > longest->second.seconds) longest = &entry;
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
  void add_callees(const std::string& caller, double caller_calls, std::size_t depth) {
    std::vector<std::pair<const edge*, const caller_counts*>> callees;
    for (const auto& [key, stats] : graph_)
      if (key.first == caller) callees.emplace_back(&key, &stats);
    // List the callee with the largest total duration first.
    std::stable_sort(callees.begin(), callees.end(),
                     [](const auto& a, const auto& b) { return a.second->seconds > b.second->seconds; });
    for (const auto& [key, stats] : callees) add_service(key->second, *stats, caller_calls, depth);
  }
  void add_service(const std::string& service, const caller_counts& stats, double caller_calls,
                   std::size_t depth) {
    const bool is_repeated = std::find(expanded_.begin(), expanded_.end(), service) != expanded_.end();
    const double calls = stats.calls.total();
    rows_.add_row(
        {std::string(2 * depth, ' ') + service + (is_repeated ? " (see above)" : ""),
         format_fixed(calls / seconds_, 1), caller_calls > 0 ? format_fixed(calls / caller_calls, 2) : "-",
         format_micros(mean_micros(stats)), format_error_rate(stats.calls, error_code_display::hidden)});
    if (is_repeated) return;
    expanded_.push_back(service);
    double total_calls = 0;
    for (const auto& [key, other] : graph_)
      if (key.second == service) total_calls += other.calls.total();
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
  traffic_sampler sampler(cluster, "");
  const until_interrupted interrupt_guard(sample_time);
  interrupt_guard.pause(sample_time);  // Ctrl-C ends the sampling early.
  const auto sample = sampler.next();
  const auto graph = build_call_graph(sample);
  const auto path = critical_path(graph);
  if (common.format == format::table) {
    if (graph.empty()) return print_line("no calls were observed");
    service_tree(graph, sample.seconds).print();
    if (path.size() > 1) print_line("critical path: " + join_strings(path, " -> "));
    return;
  }
  json edges = json::array();
  for (const auto& [key, stats] : graph)
    edges.push_back(json::object({{"from", key.first},
                                  {"to", key.second},
                                  {"callsPerSecond", stats.calls.total() / sample.seconds},
                                  {"errorShare", stats.calls.error_share()},
                                  {"meanMicros", mean_micros(stats)}}));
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
