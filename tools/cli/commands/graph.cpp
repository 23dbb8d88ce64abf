// graph: which service asks which, as the services that are asked tell.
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
  std::uint64_t ended = 0, failed = 0, took = 0;  // us

  void add(const edge_traffic& other) {
    ended += other.ended;
    failed += other.failed;
    took += other.took;
  }
  /// All of it where the replica was started anew.
  edge_traffic since(const edge_traffic& before) const {
    if (before.ended > ended || before.took > took) return *this;
    return {ended - before.ended, failed - std::min(before.failed, failed), took - before.took};
  }
  std::uint64_t mean() const { return ended > 0 ? took / ended : 0; }
};

/// Who asks, and whom; an empty name for users.
using edge = std::pair<std::string, std::string>;
using call_graph = std::map<edge, edge_traffic>;

std::map<std::pair<std::string, edge>, edge_traffic> look_at_askers(const connection& to, bool says_missing) {
  std::map<std::pair<std::string, edge>, edge_traffic> all;  // by node
  const auto asked = to.answering();
  const auto told = fan_out(
      asked, [&](const auto& one) { return to.admin().services().to_node(one.id.node).timeout(ask_within); });
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (!told[i]) {
      if (says_missing) say_missing(asked[i].name, told[i].error());
      continue;
    }
    for (const auto service : told[i]->getServices())
      for (const auto asker : service.getCallers())
        if (const auto name = text_of(service.getName()); name != admin_name)
          all[{asked[i].name, {text_of(asker.getService()), name}}] = {
              asker.getCompleted(), asker.getFailed(), asker.getTotalDurationMicros()};
  }
  return all;
}

struct counted_calls {
  call_graph all;
  double seconds = 0;  // that were counted: less than was asked for where somebody interrupts
};

counted_calls watch_askers(const connection& to, duration how_long) {
  const auto before = look_at_askers(to, true);
  const auto began = std::chrono::steady_clock::now();
  const until_interrupted watching(how_long);
  watching.pause(how_long);
  call_graph all;
  const auto now = look_at_askers(to, false);
  const double seconds = to_seconds(std::chrono::steady_clock::now() - began);
  for (const auto& [which, has] : now) {
    const auto had = before.find(which);
    const auto grown = had == before.end() ? has : has.since(had->second);
    if (grown.ended > 0) all[which.second].add(grown);
  }
  return {std::move(all), seconds};
}

/// From the users on, the service that each has waited for longest, all of its calls together. Totals do not
/// tell which calls were made at once.
std::vector<std::string> critical_path(const call_graph& all) {
  std::vector<std::string> path;
  for (std::string asker;; asker = path.back()) {
    const call_graph::value_type* longest = nullptr;
    for (const auto& each : all) {
      const auto& [from, to] = each.first;
      if (from != asker || std::find(path.begin(), path.end(), to) != path.end()) continue;
      if (longest == nullptr || each.second.took > longest->second.took) longest = &each;
    }
    if (longest == nullptr) return path;
    path.push_back(longest->first.second);
  }
}

/// A service's calls as branches of whoever makes them. One that is shown has its own below it, once.
class service_tree {
 public:
  service_tree(const call_graph& all, double seconds) : all_(all), seconds_(seconds) {}

  void print() {
    add("", 0, 0);
    // Those that nobody but a circle of services asks.
    for (const auto& [which, has] : all_)
      if (std::find(shown_.begin(), shown_.end(), which.second) == shown_.end())
        add_one(which.second, has, 0, 0);
    rows_.print();
  }

 private:
  void add(const std::string& asker, std::uint64_t asked, std::size_t depth) {
    std::vector<std::pair<const edge*, const edge_traffic*>> below;
    for (const auto& [which, has] : all_)
      if (which.first == asker) below.emplace_back(&which, &has);
    // First whoever takes most of its time.
    std::stable_sort(below.begin(), below.end(),
                     [](const auto& a, const auto& b) { return a.second->took > b.second->took; });
    for (const auto& [which, has] : below) add_one(which->second, *has, asked, depth);
  }
  void add_one(const std::string& service, const edge_traffic& has, std::uint64_t asked, std::size_t depth) {
    const bool is_known = std::find(shown_.begin(), shown_.end(), service) != shown_.end();
    const auto failed = 100. * static_cast<double>(has.failed) / static_cast<double>(has.ended);
    rows_.add({std::string(2 * depth, ' ') + service + (is_known ? " (above)" : ""),
               fixed(static_cast<double>(has.ended) / seconds_, 1),
               asked > 0 ? fixed(static_cast<double>(has.ended) / static_cast<double>(asked), 2) : "-",
               duration_text(has.mean()),
               has.failed > 0 ? cell(fixed(failed, 1) + " %", colour::yellow) : cell("-")});
    if (is_known) return;
    shown_.push_back(service);
    std::uint64_t all = 0;
    for (const auto& [which, other] : all_)
      if (which.second == service) all += other.ended;
    add(service, all, depth + 1);
  }

  const call_graph& all_;
  double seconds_;
  std::vector<std::string> shown_;
  table rows_{{{"SERVICE"},
               {"CALLS/S", align::right},
               {"PER CALL", align::right},
               {"MEAN", align::right},
               {"FAILED", align::right}}};
};

void show_graph(const common_options& common, duration how_long) {
  const connection to(common);
  const auto [all, seconds] = watch_askers(to, how_long);
  const auto path = critical_path(all);
  if (common.format == format::table) {
    if (all.empty()) return print_line("nobody calls anything just now");
    service_tree(all, seconds).print();
    if (path.size() > 1) print_line("critical path: " + joined(path, " -> "));
    return;
  }
  json edges = json::array();
  for (const auto& [which, has] : all)
    edges.push_back(json::object({{"from", which.first},
                                  {"to", which.second},
                                  {"callsPerSecond", static_cast<double>(has.ended) / seconds},
                                  {"failed", has.failed},
                                  {"meanMicros", has.mean()}}));
  print_json(json::object({{"calls", std::move(edges)}, {"criticalPath", path}}));
}

}  // namespace

void add_graph_command(command_line& to) {
  const auto how_long = std::make_shared<duration>(std::chrono::seconds(1));
  auto* command = to.add_command(
      "graph", "Shows which service calls which, how often and for how long, and the critical path.",
      "  troupe graph\n  troupe graph --duration 10s -o json\n",
      [&common = to.common, how_long] { show_graph(common, *how_long); });
  add_duration(command, "--duration", *how_long, "how long is counted (1s)");
}

}  // namespace troupe::command
