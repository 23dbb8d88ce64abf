// The rules for the problems of nodes; see problem.hpp.
#include <algorithm>
#include <string>

#include "dashboard/core/problem.hpp"
#include "dashboard/core/text_format.hpp"

namespace troupe::dashboard {

namespace {

/// One failed poll is normal for a node that has just begun a graceful shutdown.
bool has_no_status(const node_history& node) {
  return !node.departed_at && node.member.mode == membership::mode::ready && node.missed_polls >= 2;
}

problem describe_down_node(const std::string& name, const node_history& node, time_point now) {
  problem down{.kind = problem_kind::node_down, .service = {}, .node = name, .title = name, .detail = {}};
  const auto by_reporter = node.reporter.empty() ? "" : " by " + node.reporter;
  if (node.member.state == membership::state::dead) {
    // By then the callers have failed over. If the loss still does harm, the services have problems of their
    // own.
    if (node.member.state_since > now - recent_event_window) down.severity = severity::critical;
    down.title += " is dead";
    down.detail = "It stopped responding, and was declared dead" + by_reporter + ".";
  } else if (node.member.state == membership::state::suspect) {
    down.title += " is suspected of having failed";
    down.detail = "It did not respond to a ping" + by_reporter + ".";
  } else {
    down.title += " does not respond to the gateway";
    down.detail = "The last poll failed: " + node.poll_error.message + ".";
  }
  if (const auto count = node.services().size(); count > 0)
    down.detail += " It hosts " + pluralize(static_cast<double>(count), "service") + ".";
  return down;
}

void find_restarts(const std::string& name, const node_history& node, time_point now,
                   std::vector<problem>& problems) {
  if (node.restarts.empty() || node.restarts.back() <= now - recent_event_window) return;
  const auto count =
      std::ranges::count_if(node.restarts, [now](time_point time) { return time > now - retention; });
  const auto how_often = count > 1 ? " " + std::to_string(count) + " times in 15 minutes" : "";
  problems.push_back({problem_kind::node_restarted, severity::warning, "", name,
                      name + " has restarted" + how_often,
                      "The gateway did not see it leave the cluster first. If you did not restart it, its "
                      "log has the cause.",
                      static_cast<double>(count)});
}

void find_isolation(const cluster_history& history, std::vector<problem>& problems) {
  auto cause = history.connectivity_problem();
  bool has_down_node = false, has_running_node = false;
  for (const auto& [name, node] : history.nodes()) {
    has_down_node |= is_down(node);
    has_running_node |= name != history.gateway() && !node.departed_at && !is_down(node);
  }
  if (cause.empty() && has_down_node && !has_running_node) cause = "no other node responds to the gateway";
  if (!cause.empty())
    problems.push_back(
        {problem_kind::gateway_isolated, severity::critical, "", "",
         "This gateway may be cut off from its cluster",
         "Everything on this page may be wrong, so check with troupe members. The symptom is: " + cause +
             "."});
}

std::string format_time_left(std::chrono::seconds left) {
  if (left >= 48h) return pluralize(static_cast<double>(left / 24h), "day");
  if (left >= 2h) return pluralize(static_cast<double>(left / 1h), "hour");
  return pluralize(static_cast<double>(left / 1min), "minute");
}

/// `age` is the time since the node reported `status`.
void find_expiring_certificate(const std::string& name, const node_status& status, duration age,
                               std::vector<problem>& problems) {
  const node_status::certificate* first = nullptr;
  for (const auto& certificate : status.certificates)
    if (certificate.needs_renewal && (first == nullptr || certificate.seconds_left < first->seconds_left))
      first = &certificate;
  if (first == nullptr) return;
  const std::chrono::seconds left(std::max<std::int64_t>(first->seconds_left, 0) - age / 1s);
  problems.push_back(
      {problem_kind::certificate, left <= 0s ? severity::critical : severity::warning, "", name,
       "A certificate of " + name + (left <= 0s ? " has expired" : " expires in " + format_time_left(left)),
       "Replace the file that the option '" + first->option + "' names. No restart is needed."});
}

/// Reports the nodes that are running but reject the gateway's polls. That is usually true of many nodes at
/// once, so they form one problem.
void find_refused_polls(const cluster_history& history, std::vector<problem>& problems) {
  std::vector<std::string> names;
  for (const auto& [name, node] : history.nodes())
    if (has_no_status(node) && !is_down(node)) names.push_back(name);
  if (names.empty()) return;
  const auto& cause = history.nodes().at(names.front()).poll_error;
  std::string detail = "The call of troupe.Admin.status failed: " + cause.message + ".";
  if (cause.code == code::permission_denied) detail += " Allow this gateway's node to call that method.";
  problems.push_back({problem_kind::no_status, severity::warning, "", "",
                      "The dashboard has no data from " + list_names(names), detail});
}

/// Many nodes report the same disagreement, so each service has one problem, with one report of each topic.
void find_disagreements(const cluster_history& history, std::vector<problem>& problems) {
  std::map<std::string, std::map<std::string, std::string>> reports;
  for (const auto& [name, node] : history.nodes())
    if (node.status && !node.departed_at && !is_down(node))
      for (const auto& entry : node.status->disagreements)
        reports[entry.service].try_emplace(entry.topic, "On " + name + ": " + entry.description + ".");
  for (const auto& [service, by_topic] : reports) {
    std::string topics, detail;
    for (const auto& [topic, report] : by_topic) {
      topics += (topics.empty() ? "" : " and ") + topic;
      detail += (detail.empty() ? "" : " ") + report;
    }
    problems.push_back({problem_kind::disagreement, severity::warning, service, "",
                        "The " + topics + " of " + service + " differ", detail});
  }
}

}  // namespace

bool is_down(const node_history& node) {
  const bool is_unreachable =
      node.poll_error.code == code::unavailable || node.poll_error.code == code::deadline_exceeded;
  return node.member.state == membership::state::dead || node.member.state == membership::state::suspect ||
         (has_no_status(node) && is_unreachable);
}

std::vector<problem> find_problems(const cluster_history& history) {
  std::vector<problem> problems;
  find_isolation(history, problems);
  find_refused_polls(history, problems);
  find_disagreements(history, problems);
  for (const auto& [name, node] : history.nodes()) {
    if (is_down(node)) problems.push_back(describe_down_node(name, node, history.now()));
    if (node.departed_at) continue;
    find_restarts(name, node, history.now(), problems);
    // An expired certificate makes polls fail, so the last response is used however old it is.
    if (node.status)
      find_expiring_certificate(name, *node.status, history.now() - node.responded_at, problems);
  }
  find_service_problems(history, problems);
  find_gateway_problems(history, problems);
  return problems;
}

}  // namespace troupe::dashboard
