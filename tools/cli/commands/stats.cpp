// `troupe stats` shows the request counters of each service, and optionally one node's connections and
// internal counters.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

struct node_stats {
  std::string node;
  response<admin::Admin::ServicesResults> services;
  response<admin::Admin::ConnectionsResults> connections;
};

void print_service_stats(const std::vector<node_stats>& all_stats) {
  table output({{"NODE"},
                {"SERVICE"},
                {"PLACEMENT"},
                {"IN FLIGHT", align::right},
                {"QUEUED", align::right},
                {"CONGESTED"},
                {"OVERDUE", align::right},
                {"STREAMS", align::right},
                {"REQUESTS", align::right},
                {"REJECTED", align::right},
                {"REDIRECTED", align::right},
                {"EXPIRED", align::right},
                {"FAILED", align::right},
                {"RESTARTS", align::right},
                {"QUEUE TIME", align::right},
                {"SERVICE TIME", align::right}});
  for (const auto& stats : all_stats)
    for (const auto service : stats.services->getServices()) {
      const auto count_cell = [](auto number) { return cell(std::to_string(number)); };
      output.add_row({stats.node, text_of(service.getName()), text_of(service.getPlacement()),
                      count_cell(service.getInFlight()), count_cell(service.getQueued()),
                      service.getCongested() ? cell("yes", color::yellow) : cell("no"),
                      count_cell(service.getOverdue()), count_cell(service.getStreams()),
                      count_cell(service.getRequests()), count_cell(service.getRejected()),
                      count_cell(service.getRedirected()), count_cell(service.getExpired()),
                      count_cell(service.getFailed()), count_cell(service.getRestarts()),
                      format_micros(service.getQueueMicros()), format_micros(service.getServiceMicros())});
    }
  output.print();
}

void print_rejections(const std::vector<node_stats>& all_stats) {
  table output({{"NODE"}, {"SERVICE"}, {"REASON"}, {"REJECTED", align::right}, {"LAST MESSAGE"}});
  bool has_rows = false;
  for (const auto& stats : all_stats)
    for (const auto service : stats.services->getServices())
      for (const auto rejections : service.getRejections()) {
        has_rows = true;
        output.add_row({stats.node, text_of(service.getName()), text_of(rejections.getReason()),
                        std::to_string(rejections.getCount()), text_of(rejections.getLastMessage())});
      }
  if (!has_rows) return;
  std::puts("");
  output.print();
}

void print_connection_stats(const node_stats& stats) {
  table connections({{"PEER"},
                     {"DIRECTION"},
                     {"ADDRESS"},
                     {"STATE"},
                     {"AUTHENTICATION"},
                     {"QUEUED BYTES", align::right},
                     {"SENT BYTES", align::right},
                     {"RECEIVED BYTES", align::right}});
  for (const auto info : stats.connections->getConnections())
    connections.add_row({text_of(info.getNode()), text_of(info.getDirection()), text_of(info.getAddress()),
                         text_of(info.getState()), text_of(info.getAuthentication()),
                         std::to_string(info.getQueuedBytes()), std::to_string(info.getSentBytes()),
                         std::to_string(info.getReceivedBytes())});
  std::puts("");
  connections.print();
  table counters({{"COUNTER"}, {"VALUE", align::right}});
  for (const auto counter : stats.connections->getCounters())
    if (counter.getValue() > 0)
      counters.add_row({text_of(counter.getName()), std::to_string(counter.getValue())});
  std::puts("");
  counters.print();
}

void show_stats(const common_options& common, const std::string& node) {
  connection cluster(common);
  const auto members = cluster.live_members(node);
  std::vector<node_stats> all_stats;
  auto service_responses = fan_out(members, [&](const auto& member) {
    return cluster.admin().services().to_node(member.id.node).timeout(admin_call_timeout);
  });
  auto connection_responses = fan_out(members, [&](const auto& member) {
    return cluster.admin().connections().to_node(member.id.node).timeout(admin_call_timeout);
  });
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto& member = members[i];
    auto& services = service_responses[i];
    auto& connections = connection_responses[i];
    if (services && connections)
      all_stats.push_back({member.name, std::move(services), std::move(connections)});
    else if (!node.empty())
      throw command_error(exit_failed, (services ? connections.error() : services.error()).explain());
    else
      warn_node_missing(member.name, services ? connections.error() : services.error());
  }
  std::sort(all_stats.begin(), all_stats.end(), [](const auto& a, const auto& b) { return a.node < b.node; });
  if (common.format == format::table) {
    print_service_stats(all_stats);
    print_rejections(all_stats);
    if (!node.empty()) print_connection_stats(all_stats.front());
    return;
  }
  json nodes = json::array();
  for (const auto& stats : all_stats) {
    json counters = json::object();
    for (const auto counter : stats.connections->getCounters())
      counters[text_of(counter.getName())] = counter.getValue();
    nodes.push_back(json::object(
        {{"node", stats.node},
         {"services", to_json(capnp::DynamicStruct::Reader(*stats.services)).at("services")},
         {"connections", to_json(capnp::DynamicStruct::Reader(*stats.connections)).at("connections")},
         {"counters", std::move(counters)}}));
  }
  print_json(json::object({{"cluster", cluster.cluster_name()}, {"nodes", std::move(nodes)}}));
}

}  // namespace

void add_stats_command(command_line& cli) {
  const auto node = std::make_shared<std::string>();
  cli.add_command("stats", "Show request counters per service and node",
                  "  troupe stats\n  troupe stats cart-2\n",
                  [&common = cli.common, node] { show_stats(common, *node); })
      ->add_option("NODE,--node", *node,
                   "show only this node, including its connections and internal counters");
}

}  // namespace troupe::command
