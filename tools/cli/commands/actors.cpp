// actors: how many virtual actors of a service live where, and which are the busiest and the largest.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "base/format_bytes.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct actors_options {
  std::string service;
  unsigned most = 5;
};

json of_node(const std::string& node, capnp::DynamicStruct::Reader told) {
  json both = json::object({{"node", node}});
  both.update(to_json(told));
  return both;
}

void keep_first(json& actors, const char* by, std::size_t most) {
  auto& all = actors.get_ref<json::array_t&>();
  std::stable_sort(all.begin(), all.end(),
                   [by](const json& one, const json& other) { return one.at(by) > other.at(by); });
  all.resize(std::min(most, all.size()));
}

json count_actors(const connection& to, const actors_options& wanted) {
  json nodes = json::array(), busiest = json::array(), largest = json::array();
  std::vector<membership::member> keeping;
  const auto replicas = to.serving(wanted.service);
  const auto counted = fan_out(replicas, [&](const auto& one) {
    return to.admin().services().to_node(one.id.node).timeout(ask_within);
  });
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    if (!counted[i]) {
      say_missing(replicas[i].name, counted[i].error());
      continue;
    }
    for (const auto each : counted[i]->getServices()) {
      if (wire::view_of(each.getName()) != wanted.service) continue;
      if (!each.hasActors()) throw stopped(nothing_there, wanted.service + " has no virtual actors");
      nodes.push_back(of_node(replicas[i].name, each.getActors()));
      keeping.push_back(replicas[i]);
    }
  }
  const auto ranked = fan_out(keeping, [&](const auto& one) {
    return to.admin().actors(wanted.service, static_cast<std::uint8_t>(wanted.most)).to_node(one.id.node);
  });
  for (std::size_t i = 0; i < keeping.size(); ++i) {
    if (!ranked[i]) {
      say_missing(keeping[i].name, ranked[i].error());
      continue;
    }
    for (const auto each : ranked[i]->getBusiest()) busiest.push_back(of_node(keeping[i].name, each));
    for (const auto each : ranked[i]->getLargest()) largest.push_back(of_node(keeping[i].name, each));
  }
  keep_first(busiest, "calls", wanted.most);
  keep_first(largest, "bytes", wanted.most);
  return json::object({{"nodes", nodes}, {"busiest", busiest}, {"largest", largest}});
}

/// `columns`: a title, and the name of its field.
void print_fields(const json& rows, const std::vector<std::pair<std::string, std::string>>& columns) {
  std::vector<column> titles;
  for (const auto& [title, field] : columns)
    titles.push_back({title, field == "node" || field == "key" ? align::left : align::right});
  table shown(std::move(titles));
  for (const auto& each : rows) {
    std::vector<cell> row;
    for (const auto& [title, field] : columns) {
      const auto& value = each.at(field);
      row.emplace_back(field == "bytes"    ? format_bytes(value)
                       : value.is_string() ? value.get<std::string>()
                                           : value.dump());
    }
    shown.add(std::move(row));
  }
  shown.print();
}

void show_actors(const common_options& common, const actors_options& wanted) {
  const auto all = count_actors(connection(common), wanted);
  if (common.format == format::json) return print_json(all);
  print_fields(all.at("nodes"), {{"NODE", "node"},
                                 {"SHARDS", "shards"},
                                 {"LIVE", "live"},
                                 {"MEMORY", "bytes"},
                                 {"ACTIVATIONS", "activations"},
                                 {"HANDED OVER", "handoffs"},
                                 {"SAVES", "saves"},
                                 {"STALE", "saveConflicts"},
                                 {"FAILED", "failedSaves"}});
  for (const auto& each : all.at("nodes"))
    if (const auto why = each.value("error", ""); !why.empty())
      print_line(each.value("node", "") + " may not serve its keys: " + why);
  if (all.at("busiest").empty()) return;
  print_line("");
  print_fields(all.at("busiest"), {{"BUSIEST", "key"}, {"NODE", "node"}, {"CALLS", "calls"}});
  print_line("");
  print_fields(all.at("largest"), {{"LARGEST", "key"}, {"NODE", "node"}, {"SIZE", "bytes"}});
}

}  // namespace

void add_actors_command(command_line& to) {
  const auto wanted = std::make_shared<actors_options>();
  auto* command = to.add_command(
      "actors", "Shows how many virtual actors live where, the busiest, and the largest.",
      "  troupe actors bank.Account\n", [&common = to.common, wanted] { show_actors(common, *wanted); });
  command->add_option("SERVICE", wanted->service, "one of virtual actors")->required();
  command->add_option("--limit", wanted->most, "of the busiest, and of the largest")
      ->check(CLI::Range(1, 255))
      ->capture_default_str();
}

}  // namespace troupe::command
