// `troupe stats` shows the request counters of each service, and optionally one node's connections and
// internal counters.
#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../admin_json.hpp"
#include "../cluster_status.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

/// A number that is shown for each service.
struct stats_column {
  const char* title;
  const char* json_name;
  const char* metric;
};
constexpr std::array<stats_column, 9> count_columns = {
    {{"IN FLIGHT", "inFlight", "server_requests_in_flight"},
     {"QUEUED", "queued", "server_requests_queued"},
     {"OVERDUE", "overdue", "server_requests_overdue"},
     {"STREAMS", "streams", "server_streams"},
     {"REQUESTS", "requests", "server_admitted_requests"},
     {"REJECTED", "rejected", "server_rejected_requests"},
     {"REDIRECTED", "redirected", "server_redirected_requests"},
     {"EXPIRED", "expired", "server_expired_requests"},
     {"RESTARTS", "restarts", "server_restarts"}}};
constexpr std::array<stats_column, 2> time_columns = {
    {{"QUEUE TIME", "queueMicros", "server_queue_delay_seconds"},
     {"SERVICE TIME", "serviceMicros", "server_service_time_seconds"}}};

std::uint64_t micros_in(const stats_column& field, const cluster_view::hosted_service& hosted) {
  return static_cast<std::uint64_t>(std::min(hosted.value(field.metric), 1e9) * 1e6);
}

void print_service_stats(const node_statuses& statuses) {
  std::vector<column> columns = {{"NODE"}, {"SERVICE"}, {"PLACEMENT"}, {"CONGESTED"}};
  for (const auto& field : count_columns) columns.push_back({field.title, align::right});
  for (const auto& field : time_columns) columns.push_back({field.title, align::right});
  columns.push_back({"ERRORS"});
  table output(std::move(columns));
  for (const auto& [node, status] : statuses)
    for (const auto& [service, hosted] : status.hosted) {
      std::vector<cell> row = {
          node, service, hosted.placement,
          hosted.value("server_congested") > 0 ? cell("yes", color::yellow) : cell("no")};
      for (const auto& field : count_columns) row.emplace_back(std::to_string(hosted.count(field.metric)));
      for (const auto& field : time_columns) row.emplace_back(format_micros(micros_in(field, hosted)));
      row.push_back(format_error_rate(hosted.counters.totals.calls, error_code_display::shown));
      output.add_row(std::move(row));
    }
  output.print();
}

json service_stats_json(const cluster_view::node_status& status) {
  json services = json::array();
  for (const auto& [service, hosted] : status.hosted) {
    json entry = json::object({{"name", service},
                               {"placement", hosted.placement},
                               {"congested", hosted.value("server_congested") > 0}});
    for (const auto& field : count_columns) entry[field.json_name] = hosted.count(field.metric);
    for (const auto& field : time_columns) entry[field.json_name] = micros_in(field, hosted);
    entry["errorShare"] = hosted.counters.totals.calls.error_share();
    entry["rejections"] = json::array();
    for (const auto& [reason, rejections] : hosted.rejections)
      entry["rejections"].push_back(json::object(
          {{"reason", reason}, {"count", rejections.count}, {"lastMessage", rejections.last_message}}));
    services.push_back(std::move(entry));
  }
  return services;
}

void print_rejections(const node_statuses& statuses) {
  table output({{"NODE"}, {"SERVICE"}, {"REASON"}, {"REJECTED", align::right}, {"LAST MESSAGE"}});
  bool has_rows = false;
  for (const auto& [node, status] : statuses)
    for (const auto& [service, hosted] : status.hosted)
      for (const auto& [reason, rejections] : hosted.rejections) {
        has_rows = true;
        output.add_row({node, service, reason, std::to_string(rejections.count), rejections.last_message});
      }
  if (!has_rows) return;
  std::puts("");
  output.print();
}

void print_connection_stats(admin::Admin::ConnectionsResults::Reader stats) {
  table connections({{"PEER"},
                     {"DIRECTION"},
                     {"ADDRESS"},
                     {"STATE"},
                     {"AUTHENTICATION"},
                     {"QUEUED BYTES", align::right},
                     {"SENT BYTES", align::right},
                     {"RECEIVED BYTES", align::right}});
  for (const auto info : stats.getConnections())
    connections.add_row({text_of(info.getNode()), text_of(info.getDirection()), text_of(info.getAddress()),
                         text_of(info.getState()), text_of(info.getAuthentication()),
                         std::to_string(info.getQueuedBytes()), std::to_string(info.getSentBytes()),
                         std::to_string(info.getReceivedBytes())});
  std::puts("");
  connections.print();
  table counters({{"COUNTER"}, {"VALUE", align::right}});
  for (const auto counter : stats.getCounters())
    if (counter.getValue() > 0)
      counters.add_row({text_of(counter.getName()), std::to_string(counter.getValue())});
  std::puts("");
  counters.print();
}

void show_stats(const common_options& common, const std::string& node) {
  connection cluster(common);
  auto members = cluster.live_members(node);
  std::ranges::sort(members, {}, &membership::member::name);
  auto responses = start_fan_out(members, [&](const auto& member) {
    return cluster.admin().connections().to_node(member.id.node).timeout(admin_call_timeout);
  });
  const auto statuses = fetch_statuses(cluster, members);
  if (!node.empty() && statuses.empty())
    throw command_error(exit_failed, "cannot read the statistics of " + node);
  if (common.format == format::table) {
    print_service_stats(statuses);
    print_rejections(statuses);
    if (node.empty()) return;
    const auto connections = response_or_throw(responses.front().get());
    return print_connection_stats(*connections);
  }
  json nodes = json::array();
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto status = statuses.find(members[i].name);
    const auto connections = responses[i].get();
    if (status == statuses.end()) continue;
    if (!connections) {
      warn_node_missing(members[i].name, connections.error());
      continue;
    }
    json counters = json::object();
    for (const auto counter : connections->getCounters())
      counters[text_of(counter.getName())] = counter.getValue();
    nodes.push_back(
        json::object({{"node", members[i].name},
                      {"services", service_stats_json(status->second)},
                      {"connections", to_json(capnp::DynamicStruct::Reader(*connections)).at("connections")},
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
