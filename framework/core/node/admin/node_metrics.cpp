#include "node/admin/node_metrics.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "node/admin/policy_manager.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

/// Adds `count` for each status code that has occurred, and `latency` if it has a value.
void add_method(metric_set& metrics, label_list labels, const method_totals& totals, metric count,
                const metric& latency) {
  if (totals.bucket_counts != decltype(totals.bucket_counts){}) add_metrics(metrics, labels, {latency});
  labels.emplace_back("code", "");
  for (std::size_t i = 0; i < totals.counts_by_code.size(); ++i) {
    if (totals.counts_by_code[i] == 0) continue;
    labels.back().second = to_string(static_cast<code>(i));
    count.value = static_cast<double>(totals.counts_by_code[i]);
    add_metrics(metrics, labels, {count});
  }
}

void add_caller(metric_set& metrics, const std::string& service, const server::caller_metrics& caller) {
  using enum metric_kind;
  add_metrics(metrics, {{"service", service}, {"caller", caller.service}},
              {{counter, "server_caller_seconds", caller.total_duration,
                "Total latency of executed requests, by calling service"},
               {counter, "server_caller_background_seconds", caller.background_duration,
                "Total latency of requests from durable messages and background work, by calling service"}});
  const std::pair<const char*, std::uint64_t> counts[] = {{"OK", caller.completed - caller.failed},
                                                          {"CANCELLED", caller.cancelled},
                                                          {"other", caller.failed - caller.cancelled}};
  for (const auto& [status, count] : counts)
    add_metrics(metrics, {{"service", service}, {"caller", caller.service}, {"code", status}},
                {{counter, "server_caller_requests", count, "Requests handled, by calling service"}});
}

void add_hosted_service(metric_set& metrics, const server::service_report& service,
                        const interface_descriptor* interface) {
  using enum metric_kind;
  const auto& counters = service.counters;
  add_metrics(
      metrics, {{"service", service.name}},
      {{gauge, "server_requests_in_flight", service.in_flight, "Admitted requests that have not completed"},
       {gauge, "server_requests_limit", service.limit, "The value of hosting.max_in_flight"},
       {gauge, "server_requests_queued", service.queued, "Requests in flight that have not started"},
       {gauge, "server_requests_overdue", service.overdue, "Requests still running after their deadline"},
       {gauge, "server_streams", service.streams, "Open streams"},
       {max_gauge, "server_congested", service.congested, "1 while overload control is acting on the queue"},
       {max_gauge, "server_persistent_timeouts", !service.timeout_warning.empty(),
        "1 while handlers keep timing out", service.timeout_warning},
       {max_gauge, "server_queue_delay_seconds", service.queue_delay, "Mean queue time of recent requests"},
       {max_gauge, "server_service_time_seconds", service.service_time,
        "Mean handler time of recent requests"},
       {counter, "server_admitted_requests", counters.requests, "Requests that admission control accepted"},
       {counter, "server_redirected_requests", counters.redirected, "Requests returned by a busy replica"},
       {counter, "server_expired_requests", counters.expired, "Requests cancelled, or expired in the queue"},
       {counter, "server_handler_failures", counters.failed, "Handlers that failed or missed the deadline"},
       {counter, "server_restarts", service.restarts, "Restarts of the service after a crash"}});
  for (std::size_t i = 0; i < admission::reject_reason_count; ++i) {
    const auto& [count, latest] = counters.rejected[i];
    const std::string reason(to_string(static_cast<admission::reject_reason>(i)));
    add_metrics(metrics, {{"service", service.name}, {"reason", reason}},
                {{counter, "server_rejected_requests", count,
                  "Requests rejected without being executed, by reason", count > 0 ? describe(latest) : ""}});
  }
  for (const auto& totals : service.methods) {
    const auto* const method = interface != nullptr ? interface->find_by_number(totals.method) : nullptr;
    add_method(
        metrics,
        {{"service", service.name}, {"method", method != nullptr ? std::string(method->name) : "unknown"}},
        totals, {counter, "server_requests", 0, "Requests handled by this node, by status code"},
        {histogram, "server_request_duration_seconds", totals,
         "Latency of executed requests, from arrival to completion"});
  }
  for (const auto& caller : service.callers) add_caller(metrics, service.name, caller);
}

/// A caller may know thousands of replicas and use few of them, so a series exists only once the replica is
/// in use.
void add_replica(metric_set& metrics, const std::string& service,
                 const router::service_snapshot::replica& replica) {
  using enum metric_kind;
  const auto& totals = replica.totals;
  if (replica.in_flight == 0 && totals.attempts == router::outcome_totals{} &&
      replica.ejection_reason.empty())
    return;
  label_list labels{{"service", service}, {"replica", replica.name}};
  add_metrics(metrics, labels,
              {{gauge, "client_attempts_in_flight", replica.in_flight, "Attempts waiting for a response"}});
  if (!replica.ejection_reason.empty())
    add_metrics(metrics, labels,
                {{max_gauge, "client_replica_ejected", 1, "1 while the replica is ejected",
                  replica.ejection_reason}});
  if (totals.timed_responses > 0)
    add_metrics(metrics, labels,
                {{counter, "client_timed_responses", totals.timed_responses,
                  "Responses that reported the time spent at the replica"},
                 {counter, "client_network_seconds", totals.network_time,
                  "Round-trip time of the timed responses, minus the time spent at the replica"}});
  labels.emplace_back("outcome", "");
  for (std::size_t i = 0; i < totals.attempts.size(); ++i) {
    if (totals.attempts[i] == 0) continue;
    labels.back().second = to_string(static_cast<rpc::attempt_outcome>(i));
    add_metrics(
        metrics, labels,
        {{counter, "client_attempts", totals.attempts[i], "Attempts sent to each replica, by outcome"}});
  }
}

void add_called_service(metric_set& metrics, const router::service_snapshot& service) {
  using enum metric_kind;
  add_metrics(
      metrics, {{"service", service.service}},
      {{gauge, "client_calls_in_flight", service.calls_in_flight, "Calls in flight"},
       // All routers share one budget.
       {max_gauge, "client_retry_budget", service.retry_budget, "Retries that the budget allows now"},
       {counter, "client_ejections", service.ejections, "Replica ejections by outlier detection"},
       {counter, "client_retried_calls", service.retried_calls, "Calls that were retried or hedged"},
       {counter, "client_throttled_calls", service.throttled_calls, "Calls that throttling rejected"}});
  for (const auto& totals : service.methods)
    add_method(metrics,
               {{"service", service.service},
                {"method", totals.name.empty() ? std::to_string(totals.method) : totals.name}},
               totals, {counter, "client_calls", 0, "Calls made by this node, by status code"},
               {histogram, "client_call_duration_seconds", totals, "Call latency, including all attempts"});
  for (const auto& replica : service.replicas) add_replica(metrics, service.service, replica);
}

void add_connections(metric_set& metrics, const char* direction,
                     const std::vector<runtime::connection_stats>& connections, std::uint64_t transferred) {
  using enum metric_kind;
  std::uint64_t queued = 0;
  for (const auto& connection : connections) queued += connection.queued_bytes;
  add_metrics(
      metrics, {{"direction", direction}},
      {{gauge, "connections", connections.size(), "Connections with other nodes, by direction"},
       {gauge, "connection_queued_bytes", queued, "Bytes queued for writing on connections"},
       {counter, "connection_bytes", transferred, "Bytes transferred over connections, by direction"}});
}

void add_node(metric_set& metrics, const node_snapshot& snapshot, const managed_node& node) {
  using enum metric_kind;
  add_metrics(metrics, {{"version", TROUPE_VERSION}},
              {{gauge, "build_info", 1, "Always 1; the version label gives the Troupe release"}});
  add_metrics(
      metrics, {},
      {{gauge, "uptime_seconds", runtime::now() - node.started(), "Time since the node started"},
       {gauge, "memory_budget_used_bytes", node.shared->memory->used(), "Memory reserved from the budget"},
       {gauge, "memory_budget_limit_bytes", node.shared->memory->limit(), "The effective max_memory_bytes"},
       {gauge, "event_loop_delay_seconds", snapshot.loop_delay, "Time that this query waited for the loops"},
       {gauge, "disagreements", node.disagreements.list().size(),
        "Differing access rules, schemas or traffic policies"},
       {metric_kind::counter, "rejected_policy_revisions", node.policies().rejected_count(),
        "Revisions that were malformed or not signed by an operator"}});
  if (const auto certificates = node.certificates.list(); certificates.contains("certificate")) {
    const auto seconds_left =
        certificates.at("certificate").not_after - static_cast<std::int64_t>(runtime::wall_seconds());
    add_metrics(metrics, {},
                {{gauge, "certificate_seconds_left", std::max<std::int64_t>(seconds_left, 0),
                  "Time until the node's certificate expires"}});
  }
  for (const auto state : {membership::state::alive, membership::state::suspect, membership::state::dead,
                           membership::state::left})
    add_metrics(
        metrics, {{"state", std::string(to_string(state))}},
        {{gauge, "members", std::ranges::count(snapshot.gossip.members, state, &membership::member::state),
          "Cluster members known to this node, by state"}});
  add_metrics(metrics, {}, snapshot.gossip.counters);
}

}  // namespace

void take_snapshot(managed_node& node, std::function<void(node_snapshot)> on_ready) {
  const auto snapshot = std::make_shared<node_snapshot>();
  const auto on_gossip = [snapshot, on_ready = std::move(on_ready)](membership::gossip_actor::report report) {
    snapshot->gossip = std::move(report);
    on_ready(std::move(*snapshot));
  };
  const auto on_routers = [&node, snapshot, on_gossip](auto routers) {
    snapshot->routers = std::move(routers);
    node.gossip().inspect(on_gossip);
  };
  node.server().inspect([&node, snapshot, on_routers, start_time = runtime::now()](auto servers) {
    snapshot->loop_delay = runtime::now() - start_time;
    snapshot->servers = std::move(servers);
    node.router().collect_stats(on_routers);
  });
}

metric_set build_metrics(const node_snapshot& snapshot, const managed_node& node) {
  metric_set metrics;
  add_node(metrics, snapshot, node);
  for (std::size_t loop = 0; loop < snapshot.servers.size(); ++loop) {
    const auto& inbound = snapshot.servers[loop];
    const auto& outbound = snapshot.routers[loop];
    add_metrics(metrics, {}, inbound.counters);
    add_metrics(metrics, {}, outbound.counters);
    add_connections(metrics, "in", inbound.connections, inbound.traffic.received);
    add_connections(metrics, "out", outbound.connections, inbound.traffic.sent);
    for (const auto& service : inbound.services)
      add_hosted_service(metrics, service, node.interface_of(service.name));
    for (const auto& service : outbound.services) add_called_service(metrics, service);
  }
  for (const auto* const extension : node.extensions()) extension->collect_metrics(metrics);
  return metrics;
}

}  // namespace troupe
