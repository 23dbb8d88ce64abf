// Scenario files of the simulator of graphs: TOML to scenarios.
#include <algorithm>
#include <sstream>

#include "../scenario_files.hpp"
#include "../scenario_reader.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

namespace {

/// By their names, and only those that come later in the file: so nothing goes in circles.
service_index find_service(section& from, const std::vector<std::string>& names, std::size_t after,
                           const std::string& name) {
  const auto found = std::find(names.begin(), names.end(), name);
  if (found == names.end())
    from.complain("there is no service '" + name + "'" + did_you_mean(name, {names.begin(), names.end()}));
  else if (static_cast<std::size_t>(found - names.begin()) < after)
    from.complain("a service asks those that come behind it in the file, and '" + name + "' does not");
  else
    return static_cast<service_index>(found - names.begin());
  return static_cast<service_index>(names.size() - 1);
}

std::vector<std::string> words_of(const std::string& text) {
  std::istringstream words(text);
  return {std::istream_iterator<std::string>(words), {}};
}

void read_services(section& from, graph_scenario& into) {
  std::vector<std::vector<std::string>> asked;
  from.tables("service", [&](section& one) {
    graph_service it;
    one.text("name", it.name);
    one.count("replicas", it.replicas, 1, 1000);
    one.count("workers", it.workers, 1, 1000);
    one.time("work", it.work, 1us);
    one.number("tail_factor", it.longer, 1, 1000);
    one.texts("steps", asked.emplace_back());
    into.services.push_back(it);
  });
  if (into.services.empty()) return from.complain("there is no [[service]]");
  std::vector<std::string> names;
  for (const auto& each : into.services) names.push_back(each.name);
  for (std::size_t i = 0; i < asked.size(); ++i)
    for (const auto& step : asked[i]) {
      auto& all = into.services[i].steps.emplace_back();
      for (const auto& name : words_of(step)) all.push_back(find_service(from, names, i + 1, name));
    }
  from.tables("entry", [&](section& one) {
    graph_entry it;
    std::string name;
    one.text("service", name);
    it.service = find_service(one, names, 0, name);
    one.number("share", it.share, 1e-6, 1e6);
    one.number("surge", it.surge, 1, 1000);
    one.time("surge_from", it.surge_from);
    one.time("surge_until", it.surge_until, it.surge_from);
    into.entries.push_back(it);
  });
  if (into.entries.empty()) into.entries.push_back({});
  from.tables("slow", [&](section& one) {
    auto& it = into.slowdowns.emplace_back();
    std::string name;
    one.text("service", name);
    it.service = find_service(one, names, 0, name);
    one.number("factor", it.times, 1, 1000);
    one.time("from", it.from);
    one.time("until", it.until, it.from);
  });
}

graph_scenario read_graph_cell(section& from) {
  graph_scenario into;
  from.text("title", into.title);
  from.number("load", into.load, .01, 100);
  from.count("clients", into.clients, 1, 1000);
  from.time("network_delay", into.way);
  from.time("deadline", into.deadline, 1ms);
  from.time("duration", into.lasts, 100ms);
  from.time("warm_up", into.warm_up);
  from.texts("policies", into.policies);
  read_services(from, into);
  from.tables("threshold", [&](section& one) { into.thresholds.push_back(read_threshold(one, "troupe")); });
  from.done();
  if (into.warm_up >= into.lasts) from.complain("warm_up must be less than duration");
  return into;
}

}  // namespace

double graph_scenario::capacity() const {
  // How often each is asked for one request; services come before those that they ask.
  double all = 0;
  for (const auto& each : entries) all += each.share;
  std::vector<double> visits(services.size());
  for (const auto& each : entries) visits[each.service] += each.share / all;
  double least = 1e9;
  for (std::size_t i = 0; i < services.size(); ++i) {
    const auto& one = services[i];
    for (const auto& step : one.steps)
      for (const auto next : step) visits[next] += visits[i];
    if (visits[i] > 0)
      least = std::min(least, one.replicas * one.workers / (visits[i] * to_seconds(one.work)));
  }
  return least;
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
