// Parses the TOML scenario files of the call-graph simulator.
#include <algorithm>
#include <sstream>

#include "../scenario_files.hpp"
#include "../scenario_reader.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

namespace {

/// Returns the index of the service called `name`, and reports an error if that is less than `min_index`. A
/// service may only call services defined later in the file, which rules out cycles.
service_index find_service(section& reader, const std::vector<std::string>& names, std::size_t min_index,
                           const std::string& name) {
  const auto found = std::find(names.begin(), names.end(), name);
  if (found == names.end())
    reader.report_error("unknown service '" + name + "'" + did_you_mean(name, {names.begin(), names.end()}));
  else if (static_cast<std::size_t>(found - names.begin()) < min_index)
    reader.report_error("service '" + name + "' must be defined after the services that call it");
  else
    return static_cast<service_index>(found - names.begin());
  return static_cast<service_index>(names.size() - 1);
}

std::vector<std::string> split_words(const std::string& text) {
  std::istringstream words(text);
  return {std::istream_iterator<std::string>(words), {}};
}

void read_services(section& reader, graph_scenario& graph) {
  std::vector<std::vector<std::string>> step_texts;
  reader.for_each_table("service", [&](section& table) {
    graph_service service;
    table.read_string("name", service.name);
    table.read_count("replicas", service.replicas, 1, 1000);
    table.read_count("workers", service.workers, 1, 1000);
    table.read_duration("work", service.work, 1us);
    table.read_number("tail_factor", service.tail_factor, 1, 1000);
    table.read_strings("steps", step_texts.emplace_back());
    graph.services.push_back(service);
  });
  if (graph.services.empty())
    return reader.report_error("the scenario has no services; add a [[service]] table");
  std::vector<std::string> names;
  for (const auto& service : graph.services) names.push_back(service.name);
  for (std::size_t i = 0; i < step_texts.size(); ++i)
    for (const auto& step : step_texts[i]) {
      auto& callees = graph.services[i].steps.emplace_back();
      for (const auto& name : split_words(step)) callees.push_back(find_service(reader, names, i + 1, name));
    }
  reader.for_each_table("entry", [&](section& table) {
    graph_entry entry;
    std::string name;
    table.read_string("service", name);
    entry.service = find_service(table, names, 0, name);
    table.read_number("share", entry.share, 1e-6, 1e6);
    table.read_number("surge", entry.surge, 1, 1000);
    table.read_duration("surge_from", entry.surge_from);
    table.read_duration("surge_until", entry.surge_until, entry.surge_from);
    graph.entries.push_back(entry);
  });
  if (graph.entries.empty()) graph.entries.push_back({});
  reader.for_each_table("slow", [&](section& table) {
    auto& slowdown = graph.slowdowns.emplace_back();
    std::string name;
    table.read_string("service", name);
    slowdown.service = find_service(table, names, 0, name);
    table.read_number("factor", slowdown.factor, 1, 1000);
    table.read_duration("from", slowdown.from);
    table.read_duration("until", slowdown.until, slowdown.from);
  });
}

graph_scenario read_graph_cell(section& reader) {
  graph_scenario graph;
  reader.read_string("title", graph.title);
  reader.read_number("load", graph.load, .01, 100);
  reader.read_count("clients", graph.clients, 1, 1000);
  reader.read_duration("network_delay", graph.network_delay);
  reader.read_duration("deadline", graph.deadline, 1ms);
  reader.read_duration("duration", graph.run_duration, 100ms);
  reader.read_duration("warm_up", graph.warm_up);
  reader.read_strings("policies", graph.policies);
  read_services(reader, graph);
  reader.for_each_table("threshold",
                        [&](section& table) { graph.thresholds.push_back(read_threshold(table, "troupe")); });
  reader.check_unknown_keys();
  if (graph.warm_up >= graph.run_duration) reader.report_error("'warm_up' must be less than 'duration'");
  return graph;
}

}  // namespace

double graph_scenario::capacity() const {
  // Compute the mean number of calls that each service receives per user request. Services are sorted
  // topologically, so one pass is enough.
  double total_share = 0;
  for (const auto& entry : entries) total_share += entry.share;
  std::vector<double> visits(services.size());
  for (const auto& entry : entries) visits[entry.service] += entry.share / total_share;
  double min_capacity = 1e9;
  for (std::size_t i = 0; i < services.size(); ++i) {
    const auto& service = services[i];
    for (const auto& step : service.steps)
      for (const auto callee : step) visits[callee] += visits[i];
    if (visits[i] > 0)
      min_capacity =
          std::min(min_capacity, service.replicas * service.workers / (visits[i] * to_seconds(service.work)));
  }
  return min_capacity;
}

result<std::vector<graph_scenario>> parse_graph_scenario(std::string_view text, const std::string& name) {
  return read_all_cells<graph_scenario>(text, name, read_graph_cell);
}

result<std::vector<graph_scenario>> read_graph_scenario(const std::filesystem::path& file) {
  const auto text = read_scenario_text(file);
  if (!text) return text.error();
  return parse_graph_scenario(*text, file.string());
}

}  // namespace troupe::simulator
