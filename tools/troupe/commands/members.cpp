// `troupe members` lists the members of a cluster as one node sees them. It can also stream membership
// events, or show the round-trip times between nodes.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "../admin_json.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../until_interrupted.hpp"
#include "local_cluster/member_report.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

constexpr auto event_poll_interval = std::chrono::milliseconds(100);

/// Summarizes a member's health problems, such as "shop.Cart is stuck", or returns "healthy".
std::string health_summary(admin::Member::Reader member) {
  const auto conditions = local::describe_services(member);
  return conditions.empty() ? "healthy" : join_strings(conditions);
}

void print_members(admin::Admin::MembersResults::Reader reply) {
  std::vector<column> columns({{"NODE"},
                               {"STATE"},
                               {"SINCE", align::right},
                               {"MODE"},
                               {"CONDITION"},
                               {"ADDRESS"},
                               {"RTT", align::right},
                               {"ZONE"},
                               {"SERVICES"}});
  bool has_versions = false;
  for (const auto member : reply.getMembers()) has_versions |= member.getVersion().size() > 0;
  if (has_versions) columns.insert(columns.end() - 1, {"VERSION"});
  table output(std::move(columns));
  std::vector<admin::Member::Reader> sorted;
  for (const auto member : reply.getMembers()) sorted.push_back(member);
  std::sort(sorted.begin(), sorted.end(),
            [](const auto& a, const auto& b) { return text_of(a.getName()) < text_of(b.getName()); });
  for (const auto member : sorted) {
    std::vector<std::string> services;
    for (const auto service : member.getServices())
      if (!is_admin_service(text_of(service))) services.push_back(text_of(service));
    const auto state = text_of(member.getState());
    std::vector<cell> row(
        {text_of(member.getName()),
         {member.getReporter().size() > 0 ? state + " (reported by " + text_of(member.getReporter()) + ")"
                                          : state,
          state_color(state)},
         format_micros(member.getSinceMicros()),
         {text_of(member.getMode()), state_color(text_of(member.getMode()))},
         {health_summary(member), health_summary(member) == "healthy" ? color::plain : color::yellow},
         text_of(member.getAddress()),
         format_micros(member.getRoundTripMicros()),
         member.getZone().size() > 0 ? text_of(member.getZone()) : "-",
         join_strings(services)});
    if (has_versions)
      row.emplace(row.end() - 1, member.getVersion().size() > 0 ? text_of(member.getVersion()) : "-");
    output.add_row(std::move(row));
  }
  output.print();
}

void list_members(const common_options& common, const std::string& node_name) {
  connection cluster(common);
  const auto source = cluster.select_member(node_name);
  const auto reply = response_or_throw(cluster.admin().members().to_node(source.id.node).result().wait());
  cluster.warn_if_insecure();
  const local::member_report report(cluster.observer(), *reply);
  if (common.format == format::table) return print_members(report.list());
  print_json(json::object({{"cluster", cluster.cluster_name()},
                           {"insecure", cluster.is_insecure()},
                           {"seenBy", source.name},
                           {"members", to_json(capnp::DynamicStruct::Reader(report.list())).at("members")}}));
}

color event_color(const std::string& kind) {
  if (kind == "joined" || kind == "refuted") return color::green;
  if (kind == "died") return color::red;
  if (kind == "suspected") return color::yellow;
  return kind == "forgotten" ? color::dim : color::plain;
}

/// Prints one membership event. `seen_by` is the node that observed it.
void print_event(const common_options& common, const std::string& seen_by, admin::MemberEvent::Reader event) {
  if (common.format == format::json) {
    auto value = to_json(capnp::DynamicStruct::Reader(event));
    value["seenBy"] = seen_by;
    std::puts(format_json(value, layout::one_line).c_str());
    return;
  }
  const auto kind = text_of(event.getKind());
  std::string details = text_of(event.getAddress());
  if (kind == "changed")
    details += "  " + text_of(event.getMode()) + ", " + std::to_string(event.getServices()) +
               (event.getServices() == 1 ? " service" : " services");
  if (event.getReporter().size() > 0) details += "  reported by " + text_of(event.getReporter());
  std::printf("%s  %s  %-12s  %s\n", format_clock_time(event.getAgoMicros()).c_str(),
              pad_cell({kind, event_color(kind)}, 9).c_str(), text_of(event.getName()).c_str(),
              details.c_str());
}

/// Prints the membership events that one node observes, until interrupted or `watch_time` has elapsed. If
/// that node stops responding and `node_name` is empty, switches to another node. Each node numbers its
/// events independently, so after a switch only the new node's future events are printed.
void watch_members(const common_options& common, const std::string& node_name, duration watch_time) {
  connection cluster(common);
  auto source = cluster.select_member(node_name);
  if (common.format == format::table) {
    const auto reply = response_or_throw(cluster.admin().members().to_node(source.id.node).result().wait());
    print_members(local::member_report(cluster.observer(), *reply).list());
    std::puts("");
  }
  const until_interrupted interrupt_guard(watch_time);
  std::uint64_t last_event = 0;
  for (;;) {
    const auto reply = cluster.admin()
                           .events(last_event)
                           .to_node(source.id.node)
                           .timeout(admin_call_timeout)
                           .result()
                           .wait();
    if (reply) {
      for (const auto event : reply->getEvents()) print_event(common, source.name, event);
      std::fflush(stdout);
      last_event = reply->getLast();
    } else if (!node_name.empty()) {
      throw command_error(exit_failed, reply.error().explain());
    } else {
      const auto nodes = cluster.live_members();
      const auto fallback = std::find_if(
          nodes.begin(), nodes.end(), [&](const auto& member) { return member.id.node != source.id.node; });
      if (fallback == nodes.end()) throw command_error(exit_failed, reply.error().explain());
      std::fprintf(stderr, "troupe: %s is not responding; switching to %s\n", source.name.c_str(),
                   fallback->name.c_str());
      source = *fallback;
      const auto latest = cluster.admin()
                              .events(UINT64_MAX)
                              .to_node(source.id.node)
                              .timeout(admin_call_timeout)
                              .result()
                              .wait();
      last_event = latest ? latest->getLast() : 0;
    }
    if (!interrupt_guard.should_continue()) return;
    interrupt_guard.pause(event_poll_interval);
  }
}

struct rtt_sample {
  std::string from, to;
  std::uint64_t micros = 0;
};

/// Fetches each node's round-trip times to its alive and suspect peers.
std::vector<rtt_sample> fetch_round_trips(const connection& cluster) {
  std::vector<rtt_sample> samples;
  const auto nodes = cluster.live_members();
  const auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin().members().to_node(member.id.node).timeout(admin_call_timeout);
  });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!responses[i]) {
      warn_node_missing(nodes[i].name, responses[i].error());
      continue;
    }
    for (const auto peer : responses[i]->getMembers())
      if (peer.getRoundTripMicros() > 0 && (peer.getState() == "alive" || peer.getState() == "suspect"))
        samples.push_back({nodes[i].name, text_of(peer.getName()), peer.getRoundTripMicros()});
  }
  return samples;
}

/// Prints the round-trip time between `node` and each peer, as measured from both ends.
void print_round_trips_of(const std::string& node, const std::vector<rtt_sample>& samples) {
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> peers;
  for (const auto& sample : samples) {
    if (sample.from == node) peers[sample.to].first = sample.micros;
    if (sample.to == node) peers[sample.from].second = sample.micros;
  }
  table output({{"PEER"}, {"RTT", align::right}, {"REVERSE RTT", align::right}});
  for (const auto& [peer, micros] : peers)
    output.add_row({peer, format_micros(micros.first), format_micros(micros.second)});
  output.print();
}

/// Prints one summary row per node. A full matrix would not fit on the screen beyond about a dozen nodes.
void print_round_trips(const std::vector<rtt_sample>& samples) {
  std::map<std::string, std::vector<rtt_sample>> nodes;
  for (const auto& sample : samples) nodes[sample.from].push_back(sample);
  table output({{"NODE"},
                {"PEERS", align::right},
                {"NEAREST", align::right},
                {""},
                {"MEDIAN", align::right},
                {"FARTHEST", align::right},
                {""}});
  for (auto& [name, node_samples] : nodes) {
    std::sort(node_samples.begin(), node_samples.end(),
              [](const auto& a, const auto& b) { return a.micros < b.micros; });
    const auto& nearest = node_samples.front();
    const auto& farthest = node_samples.back();
    output.add_row({name, std::to_string(node_samples.size()), format_micros(nearest.micros), nearest.to,
                    format_micros(node_samples[node_samples.size() / 2].micros),
                    format_micros(farthest.micros), farthest.to});
  }
  output.print();
}

void show_round_trips(const common_options& common, const std::string& node) {
  connection cluster(common);
  if (!node.empty()) (void)cluster.require_node(node);
  auto samples = fetch_round_trips(cluster);
  if (!node.empty())
    std::erase_if(samples, [&](const auto& sample) { return sample.from != node && sample.to != node; });
  if (common.format == format::table)
    return node.empty() ? print_round_trips(samples) : print_round_trips_of(node, samples);
  json samples_json = json::array();
  for (const auto& sample : samples)
    samples_json.push_back(
        json::object({{"from", sample.from}, {"to", sample.to}, {"micros", sample.micros}}));
  print_json(json::object({{"cluster", cluster.cluster_name()}, {"roundTrips", std::move(samples_json)}}));
}

}  // namespace

void add_members_command(command_line& cli) {
  struct members_options {
    std::string node_name;
    bool watch = false;
    bool round_trips = false;
    duration watch_time = duration::max();
  };
  const auto options = std::make_shared<members_options>();
  auto* command = cli.add_command(
      "members", "List the members of the cluster, as seen by one node",
      "  troupe members\n"
      "  troupe members --node cart-2\n\n"
      "  # Also print the last 256 membership events, then stream new ones\n"
      "  troupe members --watch\n"
      "  troupe members --watch --duration 1m -o json | jq .name\n\n"
      "  # Show the round-trip times between all nodes, or between one node and each of its peers\n"
      "  troupe members --rtt\n"
      "  troupe members --rtt --node cart-2\n",
      [&common = cli.common, options] {
        if (options->round_trips) return show_round_trips(common, options->node_name);
        if (options->watch) return watch_members(common, options->node_name, options->watch_time);
        list_members(common, options->node_name);
      });
  command->add_option("--node", options->node_name, "node to query (default: any node)")->type_name("NODE");
  auto* watch_flag =
      command->add_flag("--watch", options->watch, "stream membership events until interrupted");
  add_duration_option(command, "--duration", options->watch_time, "stop watching after this time")
      ->needs(watch_flag);
  command->add_flag("--rtt", options->round_trips, "show the round-trip times between nodes instead")
      ->excludes(watch_flag);
}

}  // namespace troupe::command
