// members: who is in the cluster, and what happens to them.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../../lib/until_interrupted.hpp"
#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

constexpr auto look_again_after = std::chrono::milliseconds(100);

/// What is wrong with somebody who is there: "degraded (say a, b, c)", "workers lag 2 of 3".
std::string condition(admin::Member::Reader of) {
  std::vector<std::string> all;
  std::vector<std::string> observers;
  for (const auto observer : of.getLossReporters()) observers.push_back(text_of(observer));
  for (const auto service : of.getStuckServices()) all.push_back(text_of(service) + " is stuck");
  if (of.getDegraded()) all.push_back("degraded (say " + joined(observers) + ")");
  if (of.getWorkerLag() > 0) all.push_back("workers lag " + std::to_string(of.getWorkerLag()) + " of 3");
  return all.empty() ? "well" : joined(all);
}

void print_members(admin::Admin::MembersResults::Reader told) {
  table shown({{"NODE"},
               {"STATE"},
               {"FOR", align::right},
               {"MODE"},
               {"CONDITION"},
               {"ADDRESS"},
               {"RTT", align::right},
               {"ZONE"},
               {"SERVICES"}});
  std::vector<admin::Member::Reader> sorted;
  for (const auto one : told.getMembers()) sorted.push_back(one);
  std::sort(sorted.begin(), sorted.end(),
            [](const auto& a, const auto& b) { return text_of(a.getName()) < text_of(b.getName()); });
  for (const auto one : sorted) {
    std::vector<std::string> services;
    for (const auto service : one.getServices())
      if (text_of(service) != admin_name) services.push_back(text_of(service));
    const auto state = text_of(one.getState());
    shown.add({text_of(one.getName()),
               {one.getReporter().size() > 0 ? state + " (says " + text_of(one.getReporter()) + ")" : state,
                colour_of_state(state)},
               duration_text(one.getSinceMicros()),
               {text_of(one.getMode()), colour_of_state(text_of(one.getMode()))},
               {condition(one), condition(one) == "well" ? colour::plain : colour::yellow},
               text_of(one.getAddress()),
               duration_text(one.getRoundTripMicros()),
               one.getZone().size() > 0 ? text_of(one.getZone()) : "-",
               joined(services)});
  }
  shown.print();
}

void members(const common_options& common, const std::string& from) {
  connection to(common);
  const auto who = to.asked(from);
  const auto told = need(to.admin().members().to_node(who.id.node).wait());
  to.warn_if_insecure();
  if (common.format == format::table) return print_members(*told);
  print_json(json::object({{"cluster", to.cluster()},
                           {"insecure", to.is_insecure()},
                           {"seenBy", who.name},
                           {"members", to_json(capnp::DynamicStruct::Reader(*told)).at("members")}}));
}

// --- members --watch -----------------------------------------------------------------------------------

colour colour_of_event(const std::string& kind) {
  if (kind == "joined" || kind == "refuted") return colour::green;
  if (kind == "died") return colour::red;
  if (kind == "suspected") return colour::yellow;
  return kind == "forgotten" ? colour::faint : colour::plain;
}

/// `seen_by`: the node that tells it.
void print_event(const common_options& common, const std::string& seen_by, admin::MemberEvent::Reader one) {
  if (common.format == format::json) {
    auto value = to_json(capnp::DynamicStruct::Reader(one));
    value["seenBy"] = seen_by;
    std::puts(json_text(value, layout::one_line).c_str());
    return;
  }
  const auto kind = text_of(one.getKind());
  std::string more = text_of(one.getAddress());
  if (kind == "changed")
    more += "  " + text_of(one.getMode()) + ", " + std::to_string(one.getServices()) +
            (one.getServices() == 1 ? " service" : " services");
  if (one.getWorkerLag() > 0) more += "  workers lag " + std::to_string(one.getWorkerLag()) + " of 3";
  if (one.getDegraded()) more += "  degraded";
  if (one.getReporter().size() > 0) more += "  says " + text_of(one.getReporter());
  std::printf("%s  %s  %-12s  %s\n", clock_text(one.getAgoMicros()).c_str(),
              padded({kind, colour_of_event(kind)}, 9).c_str(), text_of(one.getName()).c_str(), more.c_str());
}

/// Prints what one node sees, until it is interrupted, or for `how_long`. Where that node does not answer any
/// more, another one is asked, from its present on: nodes number their events each for itself.
void watch(const common_options& common, const std::string& from, duration how_long) {
  connection to(common);
  auto who = to.asked(from);
  if (common.format == format::table) {
    const auto told = need(to.admin().members().to_node(who.id.node).wait());
    print_members(*told);
    std::puts("");
  }
  const until_interrupted watching(how_long);
  std::uint64_t last = 0;
  for (;;) {
    const auto told = to.admin().events(last).to_node(who.id.node).timeout(ask_within).wait();
    if (told) {
      for (const auto one : told->getEvents()) print_event(common, who.name, one);
      std::fflush(stdout);
      last = told->getLast();
    } else if (!from.empty()) {
      throw stopped(failed, told.error().explain());
    } else {
      const auto all = to.answering();
      const auto other =
          std::find_if(all.begin(), all.end(), [&](const auto& one) { return one.id.node != who.id.node; });
      if (other == all.end()) throw stopped(failed, told.error().explain());
      std::fprintf(stderr, "troupe: %s does not answer; %s is asked from now on\n", who.name.c_str(),
                   other->name.c_str());
      who = *other;
      const auto present = to.admin().events(UINT64_MAX).to_node(who.id.node).timeout(ask_within).wait();
      last = present ? present->getLast() : 0;
    }
    if (!watching.goes_on()) return;
    watching.pause(look_again_after);
  }
}

}  // namespace

void add_members_command(command_line& to) {
  struct members_options {
    std::string from;
    bool watch = false;
    duration how_long = duration::max();
  };
  const auto wanted = std::make_shared<members_options>();
  auto* command = to.add_command(
      "members", "Shows who is in the cluster, as one of its nodes sees it.",
      "  troupe members\n  troupe members --node cart-2\n"
      "  troupe members --watch                 and what happens, from its last 256 events on\n"
      "  troupe members --watch --duration 1m -o json | jq .name\n",
      [&common = to.common, wanted] {
        if (wanted->watch) return watch(common, wanted->from, wanted->how_long);
        members(common, wanted->from);
      });
  command->add_option("--node", wanted->from, "the node that is asked")->type_name("NODE");
  auto* watching = command->add_flag("--watch", wanted->watch, "go on printing events, until interrupted");
  add_duration(command, "--duration", wanted->how_long, "how long to watch")->needs(watching);
}

}  // namespace troupe::command
