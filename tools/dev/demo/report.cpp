#include "report.hpp"

#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>

namespace troupe::demo {

namespace {

using json = nlohmann::ordered_json;

std::string format_cell(const std::optional<duration>& time) { return time ? format_duration(*time) : "-"; }

json millis_json(const std::optional<duration>& time) { return time ? json(to_millis(*time)) : json(); }

json summary_json(const load::summary& summary) {
  return json::object({{"calls", summary.calls},
                       {"failed", summary.failed},
                       {"p50Ms", to_millis(summary.p50)},
                       {"p99Ms", to_millis(summary.p99)},
                       {"maxMs", to_millis(summary.max_latency)}});
}

}  // namespace

std::string format_as_table(const results& report) {
  std::array<char, 512> line{};
  std::string text =
      "\nincident        calls  failed  p99 before  p99 after  avoided after  dead after  serving after\n";
  for (const auto& entry : report.incidents) {
    std::snprintf(line.data(), line.size(), "%-12s %8llu %7llu %11s %10s %14s %11s %14s\n",
                  entry.name.c_str(), static_cast<unsigned long long>(entry.during.calls),
                  static_cast<unsigned long long>(entry.during.failed),
                  format_duration(entry.before.p99).c_str(), format_duration(entry.first_second.p99).c_str(),
                  format_cell(entry.avoided_after).c_str(), format_cell(entry.dead_after).c_str(),
                  format_cell(entry.serving_after).c_str());
    text += line.data();
  }
  text += "\n";
  for (const auto& entry : report.incidents)
    text += "  " + entry.name + ": " + entry.description + "; " + entry.note + "\n";
  std::snprintf(line.data(), line.size(),
                "\n%zu processes, %s: %llu idempotent calls, %llu failed\n%llu non-idempotent calls, %llu "
                "failed, %llu executed twice\n"
                "overall latency: p50 %s, p99 %s, max %s\n",
                report.processes, format_duration(report.length).c_str(),
                static_cast<unsigned long long>(report.calls), static_cast<unsigned long long>(report.failed),
                static_cast<unsigned long long>(report.non_idempotent_calls),
                static_cast<unsigned long long>(report.non_idempotent_failed),
                static_cast<unsigned long long>(report.executed_twice),
                format_duration(report.overall.p50).c_str(), format_duration(report.overall.p99).c_str(),
                format_duration(report.overall.max_latency).c_str());
  text += line.data();
  text += "stream: " + std::to_string(report.stream.ticks.items) + " ticks, " +
          std::to_string(report.stream.ticks.out_of_sequence) + " lost or duplicated, longest gap " +
          format_duration(report.stream.ticks.longest_gap) + " (normal interval: 100 ms)\n";
  if (!report.stream.error.empty()) text += "\nthe stream ended early: " + report.stream.error + "\n";
  for (const auto& failure : report.failures) text += "\n" + failure + "\n";
  return text;
}

std::string format_as_json(const results& report) {
  json incidents = json::array();
  for (const auto& entry : report.incidents) {
    json fields = {
        {"name", entry.name},
        {"description", entry.description},
        {"before", summary_json(entry.before)},
        {"secondAround", summary_json(entry.first_second)},
        {"during", summary_json(entry.during)},
        {"addedP99Ms", to_millis(entry.added_p99)},
        {"avoidedAfterMs", millis_json(entry.avoided_after)},
        {"deadAfterMs", millis_json(entry.dead_after)},
        {"servingAfterMs", millis_json(entry.serving_after)},
        {"bytesSentAfterFirstSecond", entry.late_bytes_sent ? json(*entry.late_bytes_sent) : json()},
        {"note", entry.note}};
    incidents.push_back(std::move(fields));
  }
  const json output = json::object({{"passed", report.passed()},
                                    {"processes", report.processes},
                                    {"seconds", to_seconds(report.length)},
                                    {"idempotentCalls", report.calls},
                                    {"idempotentFailed", report.failed},
                                    {"nonIdempotentCalls", report.non_idempotent_calls},
                                    {"nonIdempotentFailed", report.non_idempotent_failed},
                                    {"nonIdempotentExecutedTwice", report.executed_twice},
                                    {"ticks", report.stream.ticks.items},
                                    {"ticksLostOrDuplicated", report.stream.ticks.out_of_sequence},
                                    {"longestGapMs", to_millis(report.stream.ticks.longest_gap)},
                                    {"all", summary_json(report.overall)},
                                    {"incidents", std::move(incidents)},
                                    {"failures", report.failures}});
  return output.dump(2, ' ', false, json::error_handler_t::replace);
}

}  // namespace troupe::demo
