// tap: calls as they end.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "../../lib/until_interrupted.hpp"
#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using wire::text_of;

constexpr std::uint32_t asked_at_once = 1000;

struct tap_options {
  std::string what;  // a service, or one with a method
  std::string node;
  bool failed = false;
  duration slower{0};
  duration how_long = duration::max();
};

bool wants(const tap_options& wanted, const connection::target& of, admin::RecentCall::Reader call) {
  return (!of.service.empty() || text_of(call.getService()) != admin_name) &&
         (of.method.empty() || text_of(call.getMethod()) == of.method) &&
         (!wanted.failed || text_of(call.getCode()) != "OK") &&
         call.getElapsedMicros() >= static_cast<std::uint64_t>(to_micros(wanted.slower));
}

void print_ended(const common_options& common, const std::string& by, admin::RecentCall::Reader call) {
  if (common.format == format::json) {
    auto value = nlohmann::ordered_json::object({{"from", by}});
    value.update(to_json(capnp::DynamicStruct::Reader(call)));
    return void(std::puts(json_text(value, layout::one_line).c_str()));
  }
  const auto code = text_of(call.getCode());
  const auto attempts = call.getAttempts().size();
  std::printf("%s  %s  %s  %s %s  %s  %s\n", clock_text(call.getAgoMicros()).c_str(), padded(by, 12).c_str(),
              padded(text_of(call.getService()) + "." + text_of(call.getMethod()), 28).c_str(),
              padded({code, code == "OK" ? colour::green : colour::red}, 0).c_str(),
              duration_text(call.getElapsedMicros()).c_str(),
              (std::to_string(attempts) + (attempts == 1 ? " attempt" : " attempts")).c_str(),
              call.getName().cStr());
}

void tap(const common_options& common, const tap_options& wanted) {
  const connection to(common);
  const auto of = wanted.what.empty() ? connection::target{} : to.target_of(wanted.what);
  if (!of.method.empty()) (void)find_method(to.describe(of.service), of.method);
  const auto slower = static_cast<std::uint32_t>(to_micros(std::min<duration>(wanted.slower, 1h)));
  const until_interrupted watching(wanted.how_long);
  std::map<std::string, std::set<std::string>> seen;  // by node, in its last answer
  for (bool first = true;; first = false) {
    const auto asked = to.answering(wanted.node);
    const auto told = fan_out(asked, [&](const auto& one) {
      return to.admin()
          .calls(of.service, asked_at_once, !wanted.failed, of.method, slower)
          .to_node(one.id.node)
          .timeout(ask_within);
    });
    stop_if_all_denied(told);
    for (std::size_t i = 0; i < asked.size(); ++i) {
      if (!told[i]) {
        if (first) say_missing(asked[i].name, told[i].error());
        continue;
      }
      const auto calls = told[i]->getCalls();  // newest first
      auto& now = seen[asked[i].name];
      const auto before = std::exchange(now, {});
      for (auto k = calls.size(); k-- > 0;) {
        const auto name = text_of(calls[k].getName());
        now.insert(name);
        if (!first && !before.contains(name) && wants(wanted, of, calls[k]))
          print_ended(common, asked[i].name, calls[k]);
      }
    }
    std::fflush(stdout);
    if (!watching.goes_on()) return;
    watching.pause(std::chrono::milliseconds(250));
  }
}

}  // namespace

void add_tap_command(command_line& to) {
  const auto wanted = std::make_shared<tap_options>();
  auto* command = to.add_command(
      "tap", "Prints calls as they end, up to 4,000 a second of each node that makes them.",
      "  troupe tap shop.Cart.get\n  troupe tap --failed\n"
      "  troupe tap shop.Cart --min-duration 20ms       troupe explain CALL_ID tells more of one\n",
      [&common = to.common, wanted] { tap(common, *wanted); });
  command->add_option("SERVICE[.METHOD]", wanted->what, "only calls of it");
  command->add_option("--node", wanted->node, "only calls that this one makes")->type_name("NODE");
  command->add_flag("--failed", wanted->failed, "only those that were no success");
  add_duration(command, "--min-duration", wanted->slower, "only those that took at least so long");
  add_duration(command, "--duration", wanted->how_long, "how long to go on");
}

}  // namespace troupe::command
