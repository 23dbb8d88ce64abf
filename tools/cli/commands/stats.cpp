// stats: what the nodes of a cluster count.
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

struct node_numbers {
  std::string node;
  response<admin::Admin::ServicesResults> services;
  response<admin::Admin::ConnectionsResults> links;
};

void print_services(const std::vector<node_numbers>& all) {
  table shown({{"NODE"},
               {"SERVICE"},
               {"RUNS ON"},
               {"IN FLIGHT", align::right},
               {"QUEUED", align::right},
               {"CONGESTED"},
               {"OVERDUE", align::right},
               {"STREAMS", align::right},
               {"REQUESTS", align::right},
               {"REJECTED", align::right},
               {"BOUNCED", align::right},
               {"EXPIRED", align::right},
               {"FAILED", align::right},
               {"RESTARTS", align::right},
               {"WAIT", align::right},
               {"SERVICE TIME", align::right}});
  for (const auto& one : all)
    for (const auto service : one.services->getServices()) {
      const auto count = [](auto number) { return cell(std::to_string(number)); };
      shown.add({one.node, text_of(service.getName()), text_of(service.getPlacement()),
                 count(service.getInFlight()), count(service.getQueued()),
                 service.getCongested() ? cell("yes", colour::yellow) : cell("no"),
                 count(service.getOverdue()), count(service.getStreams()), count(service.getRequests()),
                 count(service.getRejected()), count(service.getRedirected()), count(service.getExpired()),
                 count(service.getFailed()), count(service.getRestarts()),
                 duration_text(service.getQueueMicros()), duration_text(service.getServiceMicros())});
    }
  shown.print();
}

void print_rejections(const std::vector<node_numbers>& all) {
  table shown({{"NODE"}, {"SERVICE"}, {"REASON"}, {"REJECTED", align::right}, {"LATEST"}});
  bool any = false;
  for (const auto& one : all)
    for (const auto service : one.services->getServices())
      for (const auto rejections : service.getRejections()) {
        any = true;
        shown.add({one.node, text_of(service.getName()), text_of(rejections.getReason()),
                   std::to_string(rejections.getCount()), text_of(rejections.getLastMessage())});
      }
  if (!any) return;
  std::puts("");
  shown.print();
}

void print_links(const node_numbers& of) {
  table links({{"LINK"},
               {"DIRECTION"},
               {"ADDRESS"},
               {"STATE"},
               {"SHOWS"},
               {"QUEUED", align::right},
               {"SENT", align::right},
               {"RECEIVED", align::right}});
  for (const auto one : of.links->getConnections())
    links.add({text_of(one.getNode()), text_of(one.getDirection()), text_of(one.getAddress()),
               text_of(one.getState()), text_of(one.getAuthentication()),
               std::to_string(one.getQueuedBytes()), std::to_string(one.getSentBytes()),
               std::to_string(one.getReceivedBytes())});
  std::puts("");
  links.print();
  table counters({{"COUNTED"}, {"", align::right}});
  for (const auto one : of.links->getCounters())
    if (one.getValue() > 0) counters.add({text_of(one.getName()), std::to_string(one.getValue())});
  std::puts("");
  counters.print();
}

void stats(const common_options& common, const std::string& node) {
  connection to(common);
  const auto asked = to.answering(node);
  std::vector<node_numbers> all;
  auto all_services = fan_out(
      asked, [&](const auto& one) { return to.admin().services().to_node(one.id.node).timeout(ask_within); });
  auto all_links = fan_out(asked, [&](const auto& one) {
    return to.admin().connections().to_node(one.id.node).timeout(ask_within);
  });
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto& one = asked[i];
    auto& services = all_services[i];
    auto& links = all_links[i];
    if (services && links)
      all.push_back({one.name, std::move(services), std::move(links)});
    else if (!node.empty())
      throw stopped(failed, (services ? links.error() : services.error()).explain());
    else
      say_missing(one.name, services ? links.error() : services.error());
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.node < b.node; });
  if (common.format == format::table) {
    print_services(all);
    print_rejections(all);
    if (!node.empty()) print_links(all.front());
    return;
  }
  json nodes = json::array();
  for (const auto& one : all) {
    json counters = json::object();
    for (const auto counter : one.links->getCounters())
      counters[text_of(counter.getName())] = counter.getValue();
    nodes.push_back(
        json::object({{"node", one.node},
                      {"services", to_json(capnp::DynamicStruct::Reader(*one.services)).at("services")},
                      {"connections", to_json(capnp::DynamicStruct::Reader(*one.links)).at("connections")},
                      {"counters", std::move(counters)}}));
  }
  print_json(json::object({{"cluster", to.cluster()}, {"nodes", std::move(nodes)}}));
}

}  // namespace

void add_stats_command(command_line& to) {
  const auto node = std::make_shared<std::string>();
  to.add_command("stats", "Shows what the services count; of one node also its links and counters.",
                 "  troupe stats\n  troupe stats cart-2\n",
                 [&common = to.common, node] { stats(common, *node); })
      ->add_option("NODE,--node", *node, "only this one, and all of it");
}

}  // namespace troupe::command
