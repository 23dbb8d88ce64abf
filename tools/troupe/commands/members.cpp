// `troupe members` lists the members of a cluster as one node sees them, and can stream membership events.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "../until_interrupted.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

constexpr auto event_poll_interval = std::chrono::milliseconds(100);
constexpr auto reason_fetch_time = std::chrono::seconds(1);

/// Summarizes a member's health problems, such as "shop.Cart is stuck", or returns "healthy".
std::string health_summary(admin::Member::Reader member) {
  std::vector<std::string> conditions;
  for (const auto service : member.getStuckServices()) conditions.push_back(text_of(service) + " is stuck");
  for (const auto service : member.getUnreadyServices())
    conditions.push_back(text_of(service.getName()) + " is " + text_of(service.getState()) +
                         (service.getReason().size() > 0 ? " (" + text_of(service.getReason()) + ")" : ""));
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
      if (text_of(service) != admin_service_name) services.push_back(text_of(service));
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

/// Asks each live member that has an unready service for the reason, which gossip does not carry.
void fetch_readiness_reasons(const connection& cluster, admin::Admin::MembersResults::Builder view) {
  const auto deadline = std::chrono::steady_clock::now() + reason_fetch_time;
  for (auto member : view.getMembers()) {
    if (member.getUnreadyServices().size() == 0 || member.getState().asReader() != "alive") continue;
    if (std::chrono::steady_clock::now() >= deadline) return;
    const auto own_view =
        cluster.admin().members().to_node(node_id{member.getId()}).timeout(reason_fetch_time).wait();
    if (!own_view) continue;
    for (const auto entry : own_view->getMembers())
      if (entry.getId() == member.getId()) member.setUnreadyServices(entry.getUnreadyServices());
  }
}

void list_members(const common_options& common, const std::string& node_name) {
  connection cluster(common);
  const auto source = cluster.select_member(node_name);
  const auto reply = response_or_throw(cluster.admin().members().to_node(source.id.node).wait());
  cluster.warn_if_insecure();
  capnp::MallocMessageBuilder message;
  message.setRoot(*reply);
  const auto view = message.getRoot<admin::Admin::MembersResults>();
  fetch_readiness_reasons(cluster, view);
  if (common.format == format::table) return print_members(view.asReader());
  print_json(
      json::object({{"cluster", cluster.cluster_name()},
                    {"insecure", cluster.is_insecure()},
                    {"seenBy", source.name},
                    {"members", to_json(capnp::DynamicStruct::Reader(view.asReader())).at("members")}}));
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
    const auto reply = response_or_throw(cluster.admin().members().to_node(source.id.node).wait());
    print_members(*reply);
    std::puts("");
  }
  const until_interrupted interrupt_guard(watch_time);
  std::uint64_t last_event = 0;
  for (;;) {
    const auto reply =
        cluster.admin().events(last_event).to_node(source.id.node).timeout(admin_call_timeout).wait();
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
      const auto latest =
          cluster.admin().events(UINT64_MAX).to_node(source.id.node).timeout(admin_call_timeout).wait();
      last_event = latest ? latest->getLast() : 0;
    }
    if (!interrupt_guard.should_continue()) return;
    interrupt_guard.pause(event_poll_interval);
  }
}

}  // namespace

void add_members_command(command_line& cli) {
  struct members_options {
    std::string node_name;
    bool watch = false;
    duration watch_time = duration::max();
  };
  const auto options = std::make_shared<members_options>();
  auto* command = cli.add_command("members", "List the members of the cluster, as seen by one node",
                                  "  troupe members\n"
                                  "  troupe members --node cart-2\n\n"
                                  "  # Also print the last 256 membership events, then stream new ones\n"
                                  "  troupe members --watch\n"
                                  "  troupe members --watch --duration 1m -o json | jq .name\n",
                                  [&common = cli.common, options] {
                                    if (options->watch)
                                      return watch_members(common, options->node_name, options->watch_time);
                                    list_members(common, options->node_name);
                                  });
  command->add_option("--node", options->node_name, "node to query (default: any node)")->type_name("NODE");
  auto* watch_flag =
      command->add_flag("--watch", options->watch, "stream membership events until interrupted");
  add_duration_option(command, "--duration", options->watch_time, "stop watching after this time")
      ->needs(watch_flag);
}

}  // namespace troupe::command
