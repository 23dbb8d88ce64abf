// What the nodes remember of a trace, as a tree: each call below the attempt that made it.
#pragma once

#include <algorithm>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "admin_json.hpp"
#include "connection.hpp"
#include "fan_out.hpp"
#include "output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

class call_tree {
 public:
  using json = nlohmann::ordered_json;

  /// Asks all nodes, and says which do not answer. `id`: 32 hex digits.
  call_tree(const connection& to, const std::string& id) {
    const auto asked = to.answering();
    auto told = fan_out(asked, [&](const auto& one) {
      return to.admin().trace(id).to_node(one.id.node).timeout(ask_within);
    });
    stop_if_all_denied(told);
    for (std::size_t i = 0; i < asked.size(); ++i) {
      if (told[i])
        add(asked[i].name, std::move(told[i]));
      else
        say_missing(asked[i].name, told[i].error());
    }
  }

  bool empty() const { return below_.empty(); }
  bool has_several_levels() const { return below_.size() > 1; }

  void print() const {
    table shown({{"CALL"}, {"AGE", align::right}, {"TOOK", align::right}, {"RESULT"}, {"WHY"}});
    for (const auto& [parent, calls] : below_)
      // Of an attempt that nobody remembers, or of somebody outside.
      if (std::find(spans_.begin(), spans_.end(), parent) == spans_.end())
        for (const auto& each : calls) add_rows(shown, each, 0);
    shown.print();
    // Their calls went well, and nobody remembers them.
    for (const auto& each : lines_)
      if (std::find(spans_.begin(), spans_.end(), wire::text_of(each.line.getSpan())) == spans_.end())
        std::printf("%s %s: %s\n", each.by.c_str(), wire::text_of(each.line.getCall()).c_str(),
                    text_in(each.line).c_str());
  }
  json as_json() const {
    json all = json::array();
    for (const auto& [parent, calls] : below_)
      for (const auto& each : calls) {
        json one = json::object({{"from", each.by}});
        one.update(to_json(capnp::DynamicStruct::Reader(each.call)));
        all.push_back(std::move(one));
      }
    return all;
  }
  json lines_as_json() const {
    json all = json::array();
    for (const auto& each : lines_) {
      json one = json::object({{"node", each.by}});
      one.update(to_json(capnp::DynamicStruct::Reader(each.line)));
      all.push_back(std::move(one));
    }
    return all;
  }

 private:
  struct traced_call {
    std::string by;
    admin::RecentCall::Reader call;
  };
  struct written_line {
    std::string by;
    admin::LogLine::Reader line;
  };

  void add(const std::string& by, response<admin::Admin::TraceResults> told) {
    answers_.push_back(std::move(told));
    for (const auto call : answers_.back()->getCalls()) {
      for (const auto attempt : call.getAttempts()) spans_.push_back(wire::text_of(attempt.getSpan()));
      below_[wire::text_of(call.getParentSpan())].push_back({by, call});
    }
    for (const auto line : answers_.back()->getLogLines()) lines_.push_back({by, line});
  }

  static std::string text_in(admin::LogLine::Reader line) {
    return wire::text_of(line.getLevel()) + ": " + wire::text_of(line.getMessage());
  }

  static constexpr std::size_t deepest = 30;  // nodes may say anything

  void add_rows(table& to, const traced_call& of, std::size_t depth) const {
    const std::string before(2 * depth, ' ');
    to.add({before + wire::text_of(of.call.getService()) + "." + wire::text_of(of.call.getMethod()) + " by " +
                of.by,
            duration_text(of.call.getChainAgeMicros()), duration_text(of.call.getElapsedMicros()),
            wire::text_of(of.call.getCode()), wire::text_of(of.call.getRecordReason())});
    for (const auto attempt : of.call.getAttempts()) {
      to.add({before + "  at " + wire::text_of(attempt.getNode()),
              duration_text(of.call.getChainAgeMicros() + attempt.getStartedMicros()),
              duration_text(attempt.getElapsedMicros()), wire::text_of(attempt.getOutcomeDetail()),
              wire::text_of(attempt.getPickReason())});
      for (const auto& each : lines_)
        if (wire::text_of(each.line.getSpan()) == wire::text_of(attempt.getSpan()))
          to.add({before + "    log", "", "", "", text_in(each.line)});
      const auto made = below_.find(wire::text_of(attempt.getSpan()));
      if (made == below_.end() || depth == deepest) continue;
      for (const auto& each : made->second) add_rows(to, each, depth + 2);
    }
  }

  std::vector<response<admin::Admin::TraceResults>> answers_;  // what the readers look at
  std::vector<std::string> spans_;                             // of all attempts
  std::vector<written_line> lines_;
  std::map<std::string, std::vector<traced_call>> below_;  // by their parents' spans
};

}  // namespace troupe::command
