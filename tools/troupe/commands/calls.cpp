// `troupe calls` lists the recent outgoing calls that the nodes have recorded, newest first.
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

struct calls_options {
  std::string service;
  std::string node;
  std::uint32_t limit = 20;
};

void list_recent_calls(const common_options& common, const calls_options& options) {
  const connection cluster(common);
  struct call_entry {
    std::string node;
    admin::RecentCall::Reader call;
  };
  // Owns the messages that the readers in `entries` point into.
  std::vector<response<admin::Admin::CallsResults>> retained_responses;
  std::vector<call_entry> entries;
  const auto nodes = cluster.live_members(options.node);
  auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin()
        .calls(options.service, options.limit)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  });
  throw_if_all_denied(responses);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!responses[i]) {
      warn_node_missing(nodes[i].name, responses[i].error());
      continue;
    }
    retained_responses.push_back(std::move(responses[i]));
    for (const auto call : retained_responses.back()->getCalls()) entries.push_back({nodes[i].name, call});
  }
  std::stable_sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) {
    return a.call.getAgoMicros() < b.call.getAgoMicros();
  });
  if (entries.size() > options.limit) entries.resize(options.limit);
  json calls_json = json::array();
  table output({{"AGE", align::right},
                {"CALL ID"},
                {"CALLER"},
                {"METHOD"},
                {"ATTEMPTS", align::right},
                {"DURATION", align::right},
                {"RESULT"},
                {"RECORD REASON"}});
  for (const auto& entry : entries) {
    json call_json = json::object({{"from", entry.node}});
    call_json.update(to_json(capnp::DynamicStruct::Reader(entry.call)));
    calls_json.push_back(std::move(call_json));
    output.add_row({format_micros(entry.call.getAgoMicros()), text_of(entry.call.getName()), entry.node,
                    text_of(entry.call.getService()) + "." + text_of(entry.call.getMethod()),
                    std::to_string(entry.call.getAttempts().size()),
                    format_micros(entry.call.getElapsedMicros()), text_of(entry.call.getCode()),
                    text_of(entry.call.getRecordReason())});
  }
  if (common.format == format::json)
    print_json(json::object({{"calls", std::move(calls_json)}}));
  else
    output.print();
}

}  // namespace

void add_calls_command(command_line& cli) {
  const auto options = std::make_shared<calls_options>();
  auto* command =
      cli.add_command("calls", "List recent failed, retried and slow calls, and a sample of the others",
                      "  troupe calls\n  troupe calls shop.Cart --node web-1 --limit 50\n",
                      [&common = cli.common, options] { list_recent_calls(common, *options); });
  command->add_option("SERVICE", options->service, "show only calls to this service");
  command->add_option("--node", options->node, "show only calls made by this node")->type_name("NODE");
  command->add_option("--limit", options->limit, "maximum number of calls to list (default: 20)")
      ->check(CLI::Range(1, 1000))
      ->type_name("N");
}

}  // namespace troupe::command
