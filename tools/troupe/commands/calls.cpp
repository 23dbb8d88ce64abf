// `troupe calls` lists the recent outgoing calls that the nodes have recorded, newest first, or prints
// calls as they complete.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "../admin_json.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "../until_interrupted.hpp"
#include "base/escape.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

constexpr std::uint32_t max_calls_per_poll = 1000;

struct calls_options {
  std::string target;  // A service, or with `follow` also SERVICE.METHOD.
  std::string node;
  std::uint32_t limit = 20;
  bool follow = false;
  bool failed_only = false;
  duration min_duration{0};
  duration run_time = duration::max();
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
        .calls(options.target, options.limit)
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
                {"RECORD REASON"},
                {"ACTOR KEY"},
                {"USER"}});
  for (const auto& entry : entries) {
    json call_json = json::object({{"from", entry.node}});
    call_json.update(to_json(capnp::DynamicStruct::Reader(entry.call)));
    calls_json.push_back(std::move(call_json));
    output.add_row({format_micros(entry.call.getAgoMicros()), text_of(entry.call.getName()), entry.node,
                    text_of(entry.call.getService()) + "." + text_of(entry.call.getMethod()),
                    std::to_string(entry.call.getAttempts().size()),
                    format_micros(entry.call.getElapsedMicros()), text_of(entry.call.getCode()),
                    text_of(entry.call.getRecordReason()), text_of(entry.call.getActorKey()),
                    text_of(entry.call.getUser())});
  }
  if (common.format == format::json)
    print_json(json::object({{"calls", std::move(calls_json)}}));
  else
    output.print();
}

bool matches_filter(const calls_options& options, const connection::target& target,
                    admin::RecentCall::Reader call) {
  return (!target.service.empty() || !is_admin_service(text_of(call.getService()))) &&
         (target.method.empty() || text_of(call.getMethod()) == target.method) &&
         (!options.failed_only || text_of(call.getCode()) != "OK") &&
         call.getElapsedMicros() >= static_cast<std::uint64_t>(to_micros(options.min_duration));
}

void print_followed_call(const common_options& common, const std::string& caller,
                         admin::RecentCall::Reader call) {
  if (common.format == format::json) {
    auto value = nlohmann::ordered_json::object({{"from", caller}});
    value.update(to_json(capnp::DynamicStruct::Reader(call)));
    return void(std::puts(format_json(value, layout::one_line).c_str()));
  }
  const auto code = text_of(call.getCode());
  const auto attempts = call.getAttempts().size();
  std::string subject;
  if (call.getActorKey().size() > 0) subject += "  key " + text_of(call.getActorKey());
  if (call.getUser().size() > 0) subject += "  user " + text_of(call.getUser());
  std::printf("%s  %s  %s  %s %s  %s  %s%s\n", format_clock_time(call.getAgoMicros()).c_str(),
              pad_cell(caller, 12).c_str(),
              pad_cell(text_of(call.getService()) + "." + text_of(call.getMethod()), 28).c_str(),
              pad_cell({code, code == "OK" ? color::green : color::red}, 0).c_str(),
              format_micros(call.getElapsedMicros()).c_str(),
              (std::to_string(attempts) + (attempts == 1 ? " attempt" : " attempts")).c_str(),
              call.getName().cStr(), escape_control_characters(subject).c_str());
}

/// Polls each node's buffer of recent calls, and prints the entries that are new since the previous poll.
void follow_calls(const common_options& common, const calls_options& options) {
  const connection cluster(common);
  const auto target = options.target.empty() ? connection::target{} : cluster.resolve_target(options.target);
  if (!target.method.empty()) (void)find_method(cluster.describe(target.service), target.method);
  const auto min_duration_micros =
      static_cast<std::uint32_t>(to_micros(std::min<duration>(options.min_duration, 1h)));
  const until_interrupted interrupt_guard(options.run_time);
  std::map<std::string, std::set<std::string>> seen_ids;  // Per node, the call ids in its last response.
  for (bool is_first_poll = true;; is_first_poll = false) {
    const auto nodes = cluster.live_members(options.node);
    const auto responses = fan_out(nodes, [&](const auto& member) {
      return cluster.admin()
          .calls(target.service, max_calls_per_poll, !options.failed_only, target.method, min_duration_micros)
          .to_node(member.id.node)
          .timeout(admin_call_timeout);
    });
    throw_if_all_denied(responses);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (!responses[i]) {
        if (is_first_poll) warn_node_missing(nodes[i].name, responses[i].error());
        continue;
      }
      const auto calls = responses[i]->getCalls();  // Ordered newest first.
      auto& current_ids = seen_ids[nodes[i].name];
      const auto previous_ids = std::exchange(current_ids, {});
      for (auto k = calls.size(); k-- > 0;) {
        const auto name = text_of(calls[k].getName());
        current_ids.insert(name);
        if (!is_first_poll && !previous_ids.contains(name) && matches_filter(options, target, calls[k]))
          print_followed_call(common, nodes[i].name, calls[k]);
      }
    }
    std::fflush(stdout);
    if (!interrupt_guard.should_continue()) return;
    interrupt_guard.pause(std::chrono::milliseconds(250));
  }
}

}  // namespace

void add_calls_command(command_line& cli) {
  const auto options = std::make_shared<calls_options>();
  auto* command = cli.add_command(
      "calls", "List recent failed, retried and slow calls, or follow calls as they complete",
      "  troupe calls\n"
      "  troupe calls shop.Cart --node web-1 --limit 50\n\n"
      "  # Print calls as they complete\n"
      "  troupe calls --follow shop.Cart.get\n"
      "  troupe calls --follow --failed\n"
      "  troupe calls --follow shop.Cart --min-duration 20ms\n\n"
      "The list also has a sample of the other calls. Run troupe explain CALL_ID for the details of a "
      "call.\n",
      [&common = cli.common, options] {
        options->follow ? follow_calls(common, *options) : list_recent_calls(common, *options);
      });
  command->add_option("SERVICE", options->target,
                      "show only calls to this service, or with --follow also to SERVICE.METHOD");
  command->add_option("--node", options->node, "show only calls made by this node")->type_name("NODE");
  auto* const follow_flag =
      command->add_flag("-f,--follow", options->follow,
                        "print calls as they complete, up to 4,000 per second per calling node");
  command->add_option("--limit", options->limit, "maximum number of calls to list (default: 20)")
      ->check(CLI::Range(1, 1000))
      ->type_name("N")
      ->excludes(follow_flag);
  command->add_flag("--failed", options->failed_only, "follow only failed calls")->needs(follow_flag);
  add_duration_option(command, "--min-duration", options->min_duration,
                      "follow only calls that took at least this long")
      ->needs(follow_flag);
  add_duration_option(command, "--duration", options->run_time,
                      "stop following after this time (default: run until interrupted)")
      ->needs(follow_flag);
}

}  // namespace troupe::command
