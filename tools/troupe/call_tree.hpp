// Assembles a distributed trace from the call records and log lines that the nodes keep in memory. Each call
// is shown under the attempt whose handler made it.
#pragma once

#include <algorithm>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "admin_json.hpp"
#include "base/escape.hpp"
#include "connection.hpp"
#include "fan_out.hpp"
#include "output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

class call_tree {
 public:
  using json = nlohmann::ordered_json;

  /// Fetches the calls and log lines of `trace_id` (32 hexadecimal digits) from all live nodes, and warns on
  /// stderr about each node that does not return them. Throws `command_error` if every node denies
  /// permission.
  call_tree(const connection& cluster, const std::string& trace_id) {
    const auto members = cluster.live_members();
    auto replies = fan_out(members, [&](const auto& member) {
      return cluster.admin().trace(trace_id).to_node(member.id.node).timeout(admin_call_timeout);
    });
    throw_if_all_denied(replies);
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (replies[i])
        add_reply(members[i].name, std::move(replies[i]));
      else
        warn_node_missing(members[i].name, replies[i].error());
    }
  }

  bool empty() const { return calls_by_parent_.empty(); }
  bool has_nested_calls() const { return calls_by_parent_.size() > 1; }

  void print() const {
    table rows({{"CALL"}, {"CHAIN AGE", align::right}, {"ELAPSED", align::right}, {"RESULT"}, {"REASON"}});
    for (const auto& [parent, calls] : calls_by_parent_)
      // Start a tree at each call whose parent span is unknown, either because no node recorded that span or
      // because it belongs to a client outside the cluster.
      if (std::find(spans_.begin(), spans_.end(), parent) == spans_.end())
        for (const auto& traced : calls) add_rows(rows, traced, 0);
    rows.print();
    // Print the log lines that have no place in the tree because no node recorded the attempt that logged
    // them. Successful calls are usually not recorded.
    for (const auto& logged : log_lines_)
      if (std::find(spans_.begin(), spans_.end(), wire::text_of(logged.line.getSpan())) == spans_.end())
        std::printf("%s %s: %s\n", logged.node.c_str(), wire::text_of(logged.line.getCall()).c_str(),
                    format_log_line(logged.line).c_str());
  }
  json as_json() const {
    json entries = json::array();
    for (const auto& [parent, calls] : calls_by_parent_)
      for (const auto& traced : calls) {
        json entry = json::object({{"from", traced.node}});
        entry.update(to_json(capnp::DynamicStruct::Reader(traced.call)));
        entries.push_back(std::move(entry));
      }
    return entries;
  }
  json log_lines_as_json() const {
    json entries = json::array();
    for (const auto& logged : log_lines_) {
      json entry = json::object({{"node", logged.node}});
      entry.update(to_json(capnp::DynamicStruct::Reader(logged.line)));
      entries.push_back(std::move(entry));
    }
    return entries;
  }

 private:
  struct traced_call {
    std::string node;
    admin::RecentCall::Reader call;
  };
  struct traced_log_line {
    std::string node;
    admin::LogLine::Reader line;
  };

  void add_reply(const std::string& node, response<admin::Admin::TraceResults> reply) {
    replies_.push_back(std::move(reply));
    for (const auto call : replies_.back()->getCalls()) {
      for (const auto attempt : call.getAttempts()) spans_.push_back(wire::text_of(attempt.getSpan()));
      calls_by_parent_[wire::text_of(call.getParentSpan())].push_back({node, call});
    }
    for (const auto line : replies_.back()->getLogLines()) log_lines_.push_back({node, line});
  }

  static std::string format_log_line(admin::LogLine::Reader line) {
    return wire::text_of(line.getLevel()) + ": " + wire::text_of(line.getMessage());
  }

  /// Limits the recursion in `add_rows`, because a faulty node could return spans that form a cycle.
  static constexpr std::size_t max_depth = 30;

  void add_rows(table& rows, const traced_call& traced, std::size_t depth) const {
    const std::string indent(2 * depth, ' ');
    rows.add_row({indent + wire::text_of(traced.call.getService()) + "." +
                      wire::text_of(traced.call.getMethod()) + " by " + traced.node,
                  format_micros(traced.call.getChainAgeMicros()),
                  format_micros(traced.call.getElapsedMicros()), wire::text_of(traced.call.getCode()),
                  wire::text_of(traced.call.getRecordReason())});
    if (const auto message = wire::view_of(traced.call.getMessage()); !message.empty())
      rows.add_row({indent + "  error", "", "", "", summarize_message(message)});
    for (const auto attempt : traced.call.getAttempts()) {
      rows.add_row({indent + "  at " + wire::text_of(attempt.getNode()),
                    format_micros(traced.call.getChainAgeMicros() + attempt.getStartedMicros()),
                    format_micros(attempt.getElapsedMicros()), wire::text_of(attempt.getOutcomeDetail()),
                    wire::text_of(attempt.getPickReason())});
      for (const auto& logged : log_lines_)
        if (wire::text_of(logged.line.getSpan()) == wire::text_of(attempt.getSpan()))
          rows.add_row({indent + "    log", "", "", "", format_log_line(logged.line)});
      const auto children = calls_by_parent_.find(wire::text_of(attempt.getSpan()));
      if (children == calls_by_parent_.end() || depth == max_depth) continue;
      for (const auto& child : children->second) add_rows(rows, child, depth + 2);
    }
  }

  /// Keeps alive the messages that the Cap'n Proto readers in the members below point into.
  std::vector<response<admin::Admin::TraceResults>> replies_;
  std::vector<std::string> spans_;  // span ids of all recorded attempts
  std::vector<traced_log_line> log_lines_;
  std::map<std::string, std::vector<traced_call>> calls_by_parent_;  // keyed by parent span id
};

}  // namespace troupe::command
