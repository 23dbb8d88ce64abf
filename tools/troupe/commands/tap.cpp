// `troupe tap` prints calls as they complete. It polls each node's buffer of recent outgoing calls and prints
// the entries that are new since the previous poll.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "../until_interrupted.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using wire::text_of;

constexpr std::uint32_t max_calls_per_poll = 1000;

struct tap_options {
  std::string target;  // A service, or SERVICE.METHOD.
  std::string node;
  bool failed_only = false;
  duration min_duration{0};
  duration run_time = duration::max();
};

bool matches_tap_filter(const tap_options& options, const connection::target& target,
                        admin::RecentCall::Reader call) {
  return (!target.service.empty() || text_of(call.getService()) != admin_service_name) &&
         (target.method.empty() || text_of(call.getMethod()) == target.method) &&
         (!options.failed_only || text_of(call.getCode()) != "OK") &&
         call.getElapsedMicros() >= static_cast<std::uint64_t>(to_micros(options.min_duration));
}

void print_tapped_call(const common_options& common, const std::string& caller,
                       admin::RecentCall::Reader call) {
  if (common.format == format::json) {
    auto value = nlohmann::ordered_json::object({{"from", caller}});
    value.update(to_json(capnp::DynamicStruct::Reader(call)));
    return void(std::puts(format_json(value, layout::one_line).c_str()));
  }
  const auto code = text_of(call.getCode());
  const auto attempts = call.getAttempts().size();
  std::printf("%s  %s  %s  %s %s  %s  %s\n", format_clock_time(call.getAgoMicros()).c_str(),
              pad_cell(caller, 12).c_str(),
              pad_cell(text_of(call.getService()) + "." + text_of(call.getMethod()), 28).c_str(),
              pad_cell({code, code == "OK" ? color::green : color::red}, 0).c_str(),
              format_micros(call.getElapsedMicros()).c_str(),
              (std::to_string(attempts) + (attempts == 1 ? " attempt" : " attempts")).c_str(),
              call.getName().cStr());
}

void run_tap(const common_options& common, const tap_options& options) {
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
        if (!is_first_poll && !previous_ids.contains(name) && matches_tap_filter(options, target, calls[k]))
          print_tapped_call(common, nodes[i].name, calls[k]);
      }
    }
    std::fflush(stdout);
    if (!interrupt_guard.should_continue()) return;
    interrupt_guard.pause(std::chrono::milliseconds(250));
  }
}

}  // namespace

void add_tap_command(command_line& cli) {
  const auto options = std::make_shared<tap_options>();
  auto* command =
      cli.add_command("tap", "Stream calls as they complete (up to 4,000 per second per calling node)",
                      "  troupe tap shop.Cart.get\n"
                      "  troupe tap --failed\n"
                      "  troupe tap shop.Cart --min-duration 20ms\n\n"
                      "Run troupe explain CALL_ID to see the details of a call.\n",
                      [&common = cli.common, options] { run_tap(common, *options); });
  command->add_option("SERVICE[.METHOD]", options->target, "show only calls to this service or method");
  command->add_option("--node", options->node, "show only calls made by this node")->type_name("NODE");
  command->add_flag("--failed", options->failed_only, "show only failed calls");
  add_duration_option(command, "--min-duration", options->min_duration,
                      "show only calls that took at least this long");
  add_duration_option(command, "--duration", options->run_time,
                      "stop after this time (default: run until interrupted)");
}

}  // namespace troupe::command
