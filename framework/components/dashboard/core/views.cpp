#include "dashboard/core/views.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/endpoint.hpp>

#include "base/json_writer.hpp"
#include "dashboard/core/service_graph.hpp"
#include "dashboard/core/text_format.hpp"

namespace troupe::dashboard {

namespace {

constexpr double micros_per_second = 1e6;
/// A chart with more replicas than this is unreadable, so the others are combined.
constexpr std::size_t max_charted_replicas = 8;

// --- Values --------------------------------------------------------------------------------------------

/// Formats a measurement with four significant digits.
std::string json_number(double value) {
  if (!std::isfinite(value)) return "null";
  std::array<char, 32> text{};
  return {text.data(),
          std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::general, 4).ptr};
}

std::string json_bool(bool value) { return value ? "true" : "false"; }
std::string json_micros(duration value) { return std::to_string(to_micros(value)); }

std::string json_time(const view_source& source, time_point time) {
  return std::to_string((time.time_since_epoch() + source.clock_offset) / 1ms);
}

/// Returns an object with the rate, the errors and the latency of `calls`, which cover the current window.
json_object metrics_of(const cluster_history& history, const call_counts& calls) {
  return json_object()
      .add_json("rate", json_number(history.rate_of(calls.total())))
      .add_json("errorShare", json_number(calls.error_share()))
      .add_json("serverErrorShare",
                json_number(calls.server_errors() > 0 ? calls.server_errors() / calls.total() : 0))
      .add("serverErrorCode", to_string(calls.most_common_server_error()))
      .add("errorCode", to_string(calls.most_common_error()))
      .add_json("p50", json_number(calls.percentile(.5) * micros_per_second))
      .add_json("p99", json_number(calls.percentile(.99) * micros_per_second));
}

/// Returns "alive", "joining", "draining", "unreachable", "suspect", "dead" or "left".
std::string_view state_of(const node_history& node) {
  if (node.member.state != membership::state::alive) return to_string(node.member.state);
  if (is_down(node)) return "unreachable";
  return node.member.mode == membership::mode::ready ? "alive" : to_string(node.member.mode);
}

// --- Summary -------------------------------------------------------------------------------------------

std::string render_problem(const view_source& source, const problem& entry) {
  // A problem of a whole node concerns each of its services.
  std::vector<std::string> services;
  if (!entry.service.empty())
    services.push_back(entry.service);
  else if (const auto node = source.history.nodes().find(entry.node); node != source.history.nodes().end())
    services = node->second.services();
  json_object object;
  object.add("kind", to_string(entry.kind))
      .add("severity", entry.severity == severity::critical ? "critical" : "warning")
      .add_json("services", json_array(services, json_string))
      .add("node", entry.node)
      .add("caller", entry.caller)
      .add("title", entry.title)
      .add("detail", entry.detail)
      .add_json("since", json_time(source, entry.since));
  if (entry.resolved_at) object.add_json("resolvedAt", json_time(source, *entry.resolved_at));
  return object.text();
}

std::string render_service_row(const cluster_history& history, const std::string& name,
                               const service_history& service) {
  std::size_t running = 0, lost = 0;
  bool has_data = false, has_actors = false;
  for (const auto& [node, replica] : service.replicas) {
    if (is_down(history.nodes().at(node)) && history.nodes().at(node).hosts(name))
      ++lost;
    else if (!replica.departed_at)
      ++running;
    const auto* const hosted = history.find_hosted(node, name);
    has_data |= hosted != nullptr;
    has_actors |= hosted != nullptr && hosted->has_actors;
  }
  const auto& [server, client] = service.current;
  return metrics_of(history, server.totals.calls)
      .add("name", name)
      .add_json("running", std::to_string(running))
      .add_json("lost", std::to_string(lost))
      .add_json("shedRate", json_number(history.rate_of(server.totals.total_shed())))
      .add_json("retriedRate", json_number(history.rate_of(client.retried)))
      .add_json("callerRate", json_number(history.rate_of(client.calls.total())))
      .add_json("hasData", json_bool(has_data))
      .add_json("hasActors", json_bool(has_actors))
      .text();
}

std::string render_edge(const cluster_history& history, const graph_edge& edge) {
  return json_object()
      .add("from", edge.caller)
      .add("to", edge.service)
      .add_json("rate", json_number(history.rate_of(edge.counts.calls.total())))
      .add_json("errorShare", json_number(edge.counts.calls.error_share()))
      .add_json("mean", json_number(edge.counts.mean() * micros_per_second))
      .text();
}

std::string render_totals(const cluster_history& history) {
  call_counts calls;
  client_counters client;
  for (const auto& [name, service] : history.services()) {
    add(calls, service.current.server.totals.calls);
    add(client, service.current.client);
  }
  std::size_t nodes = 0, alive = 0;
  for (const auto& [name, node] : history.nodes()) {
    nodes += state_of(node) != "left" ? 1 : 0;
    alive += state_of(node) == "alive" ? 1 : 0;
  }
  return metrics_of(history, calls)
      .add_json("failedCallShare", json_number(client.calls.errors() / client.calls.total()))
      .add_json("retriedRate", json_number(history.rate_of(client.retried)))
      .add_json("nodes", std::to_string(nodes))
      .add_json("aliveNodes", std::to_string(alive))
      .text();
}

/// Returns what the clients of all gateways have seen.
std::string render_gateways(const cluster_history& history) {
  auto traffic = history.gateway_traffic();
  const auto is_zero = [](const auto& entry) { return entry.second <= 0; };
  std::erase_if(traffic.requests, is_zero);
  std::erase_if(traffic.closed_connections, is_zero);
  const auto outcome_to_json = [&](const auto& entry) {
    const auto& outcome = entry.first;
    return json_object()
        .add("method", outcome.target())
        .add("port", outcome.port)
        .add("status", outcome.status)
        .add("code", to_string(outcome.error_code))
        .add("reason", outcome.reason)
        .add_json("isRejection", json_bool(outcome.is_rejection()))
        .add_json("rate", json_number(history.rate_of(entry.second)))
        .text();
  };
  std::map<std::string, double> sums;
  for (const auto& [name, node] : history.nodes())
    if (const auto* const status = node.current_status()) add(sums, status->gateway_metrics);
  json_object metrics, closed;
  for (const auto& [name, value] : sums) metrics.add_json(name, std::to_string(value));
  for (const auto& [reason, count] : traffic.closed_connections)
    closed.add_json(reason, json_number(history.rate_of(count)));
  return metrics_of(history, traffic.calls(&gateway_outcome::is_external))
      .add_json("requests", json_array(traffic.requests, outcome_to_json))
      .add_json("metrics", metrics.text())
      .add_json("closedConnections", closed.text())
      .text();
}

std::string render_summary(const view_source& source) {
  const auto& history = source.history;
  const auto problem_to_json = [&](const problem& entry) { return render_problem(source, entry); };
  const auto service_to_json = [&](const auto& row) {
    return render_service_row(history, row.first, row.second);
  };
  json_object object;
  object.add("cluster", source.cluster)
      .add("gateway", source.gateway)
      .add_json("hasPolled", json_bool(!history.times().empty()))
      .add_json("time", json_time(source, history.now()))
      .add_json("isStale",
                json_bool(source.now > history.now() + idle_poll_interval + 3 * history.poll_interval()))
      .add_json("totals", render_totals(history))
      .add_json("gateways", render_gateways(history))
      .add_json("problemCount", std::to_string(source.problems.active_count()))
      .add_json("problems", json_array(source.problems.active(), problem_to_json))
      .add_json("resolved", json_array(source.problems.resolved(), problem_to_json))
      .add_json("services", json_array(history.services(), service_to_json))
      .add_json("edges", json_array(edges_of(history), std::bind_front(render_edge, std::cref(history))));
  if (const auto found = find_bottleneck(history))
    object.add_json("bottleneck",
                    json_object().add("service", found->service).add("reason", found->reason).text());
  return object.text();
}

// --- Services and nodes --------------------------------------------------------------------------------

std::string render_replica(const cluster_history& history, const std::string& service,
                           const std::string& name, const replica_history& replica) {
  const auto& node = history.nodes().at(name);
  const auto counters = sum_since(replica.intervals, history.window_start());
  const double all_calls = history.services().at(service).current.server.totals.calls.total();
  auto object = metrics_of(history, counters.calls);
  object.add("name", name)
      .add("state", node.hosts(service) || state_of(node) == "left" ? state_of(node) : "removed")
      .add("version", node.member.registration.version_label)
      .add_json("share", json_number(counters.calls.total() / std::max(all_calls, 1e-9)))
      .add_json("network", json_number(counters.network.mean() * micros_per_second))
      .add_json("shedRate", json_number(history.rate_of(counters.total_shed())));
  const auto* const hosted = history.find_hosted(name, service);
  if (hosted == nullptr) return object.text();
  const auto count_of = [hosted](const char* metric) { return std::to_string(hosted->count(metric)); };
  object.add_json("inFlight", count_of("server_requests_in_flight"))
      .add_json("queued", count_of("server_requests_queued"))
      .add_json("queueDelay", json_number(hosted->value("server_queue_delay_seconds") * micros_per_second))
      .add_json("streams", count_of("server_streams"));
  if (hosted->has_actors)
    object.add_json("actors", count_of("actors"))
        .add_json("actorBytes", count_of("actor_bytes"))
        .add_json("shards", count_of("actor_shards"))
        .add("storeProblem", hosted->store_problem);
  return object.text();
}

/// Returns the running nodes that have called `service`, those with the most calls first.
std::vector<std::string> callers_of(const cluster_history& history, const std::string& service) {
  std::multimap<double, std::string, std::greater<>> by_calls;
  for (const auto& [name, node] : history.nodes())
    if (const auto* const status = node.current_status();
        status != nullptr && status->called.contains(service))
      by_calls.emplace(status->called.at(service).counters.calls.total(), name);
  std::vector<std::string> names;
  for (const auto& [calls, name] : by_calls) names.push_back(name);
  return names;
}

std::string render_service(const cluster_history& history, const std::string& name,
                           const service_history& service) {
  const auto method_to_json = [&](const auto& method) {
    return metrics_of(history, method.second).add("name", method.first).text();
  };
  const auto replica_to_json = [&](const auto& replica) {
    return render_replica(history, name, replica.first, replica.second);
  };
  return json_object()
      .add_json("callers", json_array(callers_of(history, name), json_string))
      .add_json("methods", json_array(service.current.server.methods, method_to_json))
      .add_json("replicas", json_array(service.replicas, replica_to_json))
      .text();
}

std::string render_certificate(const node_status::certificate& certificate) {
  return json_object()
      .add("option", certificate.option)
      .add_json("secondsLeft", std::to_string(certificate.seconds_left))
      .text();
}

std::string render_node(const view_source& source, const std::string& name, const node_history& node) {
  const auto& member = node.member;
  json_object object;
  object.add("name", name)
      .add("state", state_of(node))
      .add_json("since", json_time(source, member.state_since))
      .add("address", to_string(member.address))
      .add("zone", member.registration.zone)
      .add("version", member.registration.version_label)
      .add_json("services", json_array(node.services(), json_string))
      .add_json("roundTrip", json_micros(member.round_trip));
  const auto* const status = node.current_status();
  if (status == nullptr) return object.text();
  return object.add_json("uptime", json_micros(status->uptime))
      .add_json("cpu", json_number(static_cast<double>(node.points.back().cpu)))
      .add_json("cores", std::to_string(status->cores))
      .add_json("memory", std::to_string(status->resident_bytes))
      .add_json("memoryLimit", std::to_string(status->memory_limit_bytes))
      .add_json("eventLoopLag", json_micros(status->event_loop_lag))
      .add_json("inbound", json_number(status->inbound_connections))
      .add_json("outbound", json_number(status->outbound_connections))
      .add_json("certificates", json_array(status->certificates, render_certificate))
      .text();
}

/// Returns the events for which `is_relevant` is true, newest first.
std::string render_events(const view_source& source, const std::function<bool(const event&)>& is_relevant) {
  std::vector<const event*> events;
  for (const auto* const list :
       {&source.history.events().membership_events(), &source.history.events().actions()})
    for (const auto& entry : *list)
      if (is_relevant(entry)) events.push_back(&entry);
  std::ranges::sort(events, std::greater(),
                    [](const event* entry) { return std::pair(entry->time, entry->id); });
  return json_array(events, [&](const event* entry) {
    return json_object()
        .add_json("id", std::to_string(entry->id))
        .add_json("time", json_time(source, entry->time))
        .add("kind", entry->kind)
        .add("nodes", list_names({entry->nodes.begin(), entry->nodes.end()}))
        .add("description", entry->description)
        .text();
  });
}

std::string render_nodes(const view_source& source) {
  const auto node_to_json = [&](const auto& node) { return render_node(source, node.first, node.second); };
  return json_object()
      .add_json("nodes", json_array(source.history.nodes(), node_to_json))
      .add_json("unreachableSeeds", json_array(source.history.unreachable_seeds(), json_string))
      .add_json("events", render_events(source, [](const event&) { return true; }))
      .text();
}

// --- Time series ---------------------------------------------------------------------------------------

/// Returns one member of all `points`, times `scale`. The array has an element for each of the history's
/// times.
template <class Point>
std::string json_column(const cluster_history& history, const series<Point>& points, float Point::*member,
                        double scale = 1) {
  std::vector<double> values(history.times().size() - points.size(), static_cast<double>(no_data));
  for (const auto& point : points) values.push_back(static_cast<double>(point.*member) * scale);
  return json_array(values, json_number);
}

json_object begin_history(const view_source& source, const std::function<bool(const event&)>& is_relevant) {
  return json_object()
      .add_json("times", json_array(source.history.times(), std::bind_front(json_time, std::cref(source))))
      .add_json("events", render_events(source, is_relevant));
}

void add_service_columns(json_object& object, const cluster_history& history,
                         const series<service_point>& points) {
  object.add_json("requests", json_column(history, points, &service_point::requests))
      .add_json("errors", json_column(history, points, &service_point::errors))
      .add_json("shed", json_column(history, points, &service_point::shed))
      .add_json("failedCalls", json_column(history, points, &service_point::failed_calls))
      .add_json("retried", json_column(history, points, &service_point::retried))
      .add_json("p50", json_column(history, points, &service_point::p50, micros_per_second))
      .add_json("p90", json_column(history, points, &service_point::p90, micros_per_second))
      .add_json("p99", json_column(history, points, &service_point::p99, micros_per_second));
}

/// Returns the series of a service's replicas. If there are too many, those that have or had a problem keep
/// their own series, and the rates of the others are added up.
std::vector<std::pair<std::string, series<replica_point>>> charted_replicas(const view_source& source,
                                                                            const service_history& service) {
  const auto has_problem = [](const std::vector<problem>& problems, const std::string& node) {
    return std::ranges::find(problems, node, &problem::node) != problems.end();
  };
  std::vector<std::tuple<bool, bool, bool, std::string>> ranking;
  for (const auto& [node, replica] : service.replicas)
    ranking.emplace_back(!has_problem(source.problems.active(), node),
                         !has_problem(source.problems.resolved(), node), replica.departed_at.has_value(),
                         node);
  std::ranges::sort(ranking);
  std::vector<std::pair<std::string, series<replica_point>>> charted;
  series<replica_point> others(source.history.times().size(), {.requests = 0});
  for (const auto& entry : ranking) {
    const auto& node = std::get<std::string>(entry);
    const auto& points = service.replicas.at(node).points;
    if (charted.size() < max_charted_replicas) {
      charted.emplace_back(node, points);
      continue;
    }
    auto sum = others.rbegin();
    for (auto point = points.rbegin(); point != points.rend(); ++point, ++sum)
      if (!std::isnan(point->requests)) sum->requests += point->requests;
  }
  if (ranking.size() > charted.size())
    charted.emplace_back(pluralize(static_cast<double>(ranking.size() - charted.size()), "other"),
                         std::move(others));
  return charted;
}

std::string render_service_history(const view_source& source, const std::string& name,
                                   const service_history& service) {
  auto object = begin_history(source, [&](const event& entry) {
    if (!entry.service.empty()) return entry.service == name;
    return std::ranges::any_of(entry.nodes,
                               [&](const std::string& node) { return service.replicas.contains(node); });
  });
  add_service_columns(object, source.history, service.points);
  const auto replica_to_json = [&](const auto& replica) {
    return json_object()
        .add("name", replica.first)
        .add_json("isCombined", json_bool(!service.replicas.contains(replica.first)))
        .add_json("requests", json_column(source.history, replica.second, &replica_point::requests))
        .add_json("latency",
                  json_column(source.history, replica.second, &replica_point::latency, micros_per_second))
        .text();
  };
  return object.add_json("replicas", json_array(charted_replicas(source, service), replica_to_json)).text();
}

std::string render_node_history(const view_source& source, const std::string& name,
                                const node_history& node) {
  const auto& history = source.history;
  return begin_history(source, [&](const event& entry) { return entry.nodes.contains(name); })
      .add_json("node", render_node(source, name, node))
      .add_json("cpu", json_column(history, node.points, &node_point::cpu))
      .add_json("memory", json_column(history, node.points, &node_point::resident_bytes))
      .add_json("eventLoopLag",
                json_column(history, node.points, &node_point::event_loop_lag, micros_per_second))
      .add_json("connections", json_column(history, node.points, &node_point::connections))
      .text();
}

std::string render_cluster_history(const view_source& source) {
  auto object = begin_history(source, [](const event&) { return true; });
  add_service_columns(object, source.history, source.history.cluster_points());
  const auto& points = source.history.gateway_points();
  return object.add_json("external", json_column(source.history, points, &gateway_point::external))
      .add_json("rejected", json_column(source.history, points, &gateway_point::rejected))
      .text();
}

}  // namespace

result<std::string> render_view(const view_source& source, std::string_view name,
                                const std::map<std::string, std::string>& parameters) {
  const auto& history = source.history;
  if (name == "summary") return render_summary(source);
  if (name == "nodes") return render_nodes(source);
  if (name != "service" && name != "history")
    return error{code::not_found, "unknown dashboard view '" + std::string(name) +
                                      "'; the views are summary, service, nodes and history"};
  if (name == "history" && parameters.empty()) return render_cluster_history(source);
  if (const auto wanted = parameters.find("node"); name == "history" && wanted != parameters.end()) {
    const auto node = history.nodes().find(wanted->second);
    if (node != history.nodes().end()) return render_node_history(source, node->first, node->second);
    return error{code::not_found,
                 "the cluster has had no node named '" + wanted->second + "' in the last 15 minutes"};
  }
  const auto wanted = parameters.find("service");
  const auto service_name = wanted != parameters.end() ? wanted->second : "";
  const auto service = history.services().find(service_name);
  if (service == history.services().end())
    return error{code::not_found,
                 "the gateway has seen no service named '" + service_name + "' in the last 15 minutes"};
  if (name == "service") return render_service(history, service->first, service->second);
  return render_service_history(source, service->first, service->second);
}

}  // namespace troupe::dashboard
