// The rules for the problems of gateways; see problem.hpp. Errors that a gateway only forwards are left
// to the rules for services, so that no failure is listed twice.
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "dashboard/core/problem.hpp"
#include "dashboard/core/text_format.hpp"

namespace troupe::dashboard {

namespace {

/// Some bad requests are normal on a public port.
constexpr double warning_denial_share = .25;

struct rejection_rule {
  std::string_view reason;
  bool blames_client;
  const char* advice;
};
/// The last rule also applies to the reasons that have none.
constexpr auto rejection_rules = std::to_array<rejection_rule>({
    {"unauthenticated", true,
     "Their credentials are missing, expired, or signed with an unknown key. Check gateway.tokens and the "
     "keys of gateway.jwt."},
    {"denied", true, "Check gateway.allowed_hosts, gateway.cors_origins and the authenticator."},
    {"too_large", true, "Check gateway.max_body_bytes."},
    {"invalid_request", true, "Check that the clients use the current schema."},
    {"no_route", true, "Check that the methods are still exposed."},
    {"malformed", true, "The requests are not valid HTTP."},
    {"slow_client", true, "The clients send or read too slowly."},
    {"request_limit", false, "A gateway is full. Add gateways, or raise gateway.max_calls."},
    {"stream_limit", false,
     "A gateway is full. Add gateways, or raise gateway.max_streams, ulimit -n or its memory."},
    {"memory_limit", false, "A gateway is full. Add gateways, or raise max_memory_bytes."},
    {"overloaded", false, "An event loop cannot keep up. Add gateways, or raise event_loops."},
    {"no_replica", false, "Clients call a service that has not started or is not exposed."},
    {"authenticator", false, "The authenticator fails, or the keys of gateway.jwt cannot be loaded."},
    {"timeout", false, "Clients time out before they get a response. Check the latency of these methods."},
    {"internal", false, "Read the gateway's log, and enable gateway.access_log."},
});

const rejection_rule& rule_for(std::string_view reason) {
  return *std::ranges::find(rejection_rules.begin(), rejection_rules.end() - 1, reason,
                            &rejection_rule::reason);
}

bool is_worth_reporting(const gateway_outcome& outcome) {
  // A drain is routine, and so is a deadline that a client has set for its stream.
  if (!outcome.is_rejection() || outcome.reason == "draining") return false;
  if (outcome.reason == "timeout" && outcome.status == "200") return false;
  // A known service has its own problem, and scanners request unknown paths all the time.
  if (outcome.service != "unknown") return outcome.reason != "no_replica";
  return !rule_for(outcome.reason).blames_client;
}

void find_rejections(const cluster_history& history, const gateway_counters& traffic, problem_kind kind,
                     std::vector<problem>& problems) {
  const bool blames_client = kind == problem_kind::gateway_denials;
  double total = 0, rejected = 0;
  std::map<std::string, double> by_reason;
  std::set<std::string> methods;
  for (const auto& [outcome, count] : traffic.requests) {
    total += count;
    if (count <= 0 || !is_worth_reporting(outcome) || rule_for(outcome.reason).blames_client != blames_client)
      continue;
    rejected += count;
    by_reason[outcome.reason] += count;
    if (outcome.service != "unknown") methods.insert(outcome.target());
  }
  if (rejected < min_calls) return;
  const double share = rejected / total;
  if (share < (blames_client ? warning_denial_share : warning_error_share)) return;
  const auto& reason =
      std::ranges::max_element(by_reason, {}, [](const auto& entry) { return entry.second; })->first;
  problems.push_back(
      {kind, !blames_client && share >= critical_error_share ? severity::critical : severity::warning, "", "",
       "Gateways reject " + format_percent(share) + " of their requests (" + reason + ")",
       format_number(history.rate_of(rejected)) + " requests per second fail" +
           (methods.empty() ? "" : ", for " + list_names({methods.begin(), methods.end()})) + ". " +
           rule_for(reason).advice,
       share});
}

}  // namespace

void find_gateway_problems(const cluster_history& history, std::vector<problem>& problems) {
  const auto traffic = history.gateway_traffic();
  find_rejections(history, traffic, problem_kind::gateway_failures, problems);
  find_rejections(history, traffic, problem_kind::gateway_denials, problems);
  double dropped = 0;
  for (const auto& [reason, count] : traffic.closed_connections)
    if (reason == "connection_limit" || reason == "evicted" || reason == "overloaded") dropped += count;
  if (dropped >= min_calls)
    problems.push_back(
        {problem_kind::gateway_connections, severity::warning, "", "",
         "Gateways drop " + format_number(history.rate_of(dropped)) + " connections per second",
         "A gateway is full or overloaded. Its log names the limit.", dropped});
}

}  // namespace troupe::dashboard
