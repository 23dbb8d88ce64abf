// The entry point of the `troupe::gateway` component. It implements `node_interface` for a node and starts
// the gateway server.
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/clock.hpp"
#include "actors/rate_limited_logger.hpp"
#include "base/key_value_list.hpp"
#include "base/name_validation.hpp"
#include "frontends/server.hpp"
#include "gateway/readiness.hpp"
#include "gateway/schema_resolver.hpp"
#include "monitoring/metrics.hpp"
#include "monitoring/span_collector.hpp"
#include "node/admin/gateway_handle.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::gateway {

namespace {

std::vector<named_node> live_nodes_of(const std::vector<membership::member>& members) {
  std::vector<named_node> live_nodes;
  for (const auto& member : members)
    if (member.state == membership::state::alive) live_nodes.push_back({member.name, member.id.node});
  return live_nodes;
}

/// Passes `select(members)` to `on_done`, where `members` is the node's member list.
template <class Select, class OnDone>
void read_members(managed_node& node, Select select, OnDone on_done) {
  node.gossip().inspect(
      [select, on_done = std::move(on_done)](const membership::gossip_actor::report& report) {
        on_done(select(report.members));
      });
}

log_function make_throttled_log(const managed_node& node, spdlog::level::level_enum level) {
  return [mutex = std::make_shared<std::mutex>(),
          log = std::make_shared<runtime::rate_limited_logger>(node.shared->log, "gateway", level)](
             const std::string& message) {
    const std::lock_guard lock(*mutex);
    (*log)(message);
  };
}

node_interface make_node_interface(managed_node& node) {
  return {
      .name = node.shared->name,
      .cluster = node.shared->cluster,
      .pool_threads = node.options.pool_threads,
      .cluster_client = reflection::dynamic_client(node.port),
      .channel = node.port,
      .find_interface =
          [&node](const std::string& service, std::function<void(interface_result)> on_done) {
            std::make_shared<schema_resolver>(node.port, service, std::move(on_done))->start(node.gossip());
          },
      .list_services = [&node](auto on_done) { read_members(node, live_service_names, std::move(on_done)); },
      .list_members = [&node](auto on_done) { read_members(node, live_nodes_of, std::move(on_done)); },
      .inspect_membership = [&node](auto on_done) { node.gossip().inspect(std::move(on_done)); },
      .read_membership_events = [&node](std::uint64_t after,
                                        auto on_done) { node.gossip().history(after, std::move(on_done)); },
      .membership_version = [&node] { return node.router().membership_version(); },
      .check_ready =
          [&node](std::function<void(result<void>)> on_done) {
            node.gossip().inspect(
                [&node, on_done = std::move(on_done)](const membership::gossip_actor::report& report) {
                  on_done(node_readiness(report, node));
                });
          },
      .check_service_ready =
          [&node](const std::string& service, std::function<void(result<void>)> on_done) {
            node.gossip().inspect(
                [service, on_done = std::move(on_done)](const membership::gossip_actor::report& report) {
                  on_done(service_readiness(report.members, service));
                });
          },
      .time_until_stuck = [&node] { return node.server().stuck_at() - runtime::now(); },
      .report_certificate =
          [&node](security::validity_period validity) {
            node.certificates.set("gateway.certificate", validity);
          },
      .collect_metrics =
          [&node](std::function<void(text_writer)> on_done) { collect_metrics(node, std::move(on_done)); },
      .run_task =
          [&node](std::string name, std::function<task<>(context&)> work, duration timeout) {
            node.run_task(std::move(name), std::move(work), runtime::now() + timeout);
          },
      .info = [&node](const std::string& message) { node.shared->log->info(message); },
      .warn = [&node](const std::string& message) { node.shared->log->warn(message); },
      .log_denial = make_throttled_log(node, spdlog::level::info),
      .make_throttled_log = [&node] { return make_throttled_log(node, spdlog::level::err); }};
}

telemetry::trace_export_settings make_trace_export_settings(managed_node& node, const options& config) {
  const auto& tracing = node.options.tracing;
  return {.collect_spans = std::bind_front(collect_spans, std::ref(node)),
          .recorded_spans = node.telemetry.spans->export_signal(),
          .origin = describe_origin(node),
          .url = config.otlp_endpoint,
          .headers = parse_header_list(tracing.otlp_headers).value(),
          .timeout = tracing.otlp_timeout,
          .certificate_authority = tracing.otlp_certificate_authority,
          .warn = [&node](const std::string& message) { node.shared->log->warn(message); }};
}

}  // namespace

std::unique_ptr<gateway_handle> start_gateway(managed_node& node, std::vector<listening_port> ports,
                                              options config) {
  auto tracing = make_trace_export_settings(node, config);
  return std::make_unique<server>(std::move(ports), std::move(config), make_node_interface(node),
                                  std::move(tracing), node.shared->engine);
}

}  // namespace troupe::gateway
