// The entry point of the component troupe::gateway: connects a gateway to its node.
#include <memory>
#include <utility>

#include "admin/managed_node.hpp"
#include "base/name_validation.hpp"
#include "gateway/interface/gateway_handle.hpp"
#include "gateway/readiness.hpp"
#include "gateway/schema_resolver.hpp"
#include "gateway/server.hpp"
#include "runtime/clock.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "telemetry/exporters/metrics.hpp"
#include "telemetry/exporters/span_collector.hpp"

namespace troupe::gateway {

namespace {

node_interface adapt(managed_node& node) {
  return {.name = node.shared->name,
          .calls = reflection::dynamic_client(node.port),
          .find_interface =
              [&node](const std::string& service, std::function<void(found_interface)> told) {
                std::make_shared<schema_resolver>(node.port, service, std::move(told))->begin(node.gossip());
              },
          .services =
              [&node](std::function<void(std::vector<std::string>)> told) {
                node.gossip().inspect([told = std::move(told)](const membership::gossip_actor::report& seen) {
                  told(services_of(seen.members));
                });
              },
          .members =
              [&node](std::function<void(std::vector<named_node>)> told) {
                node.gossip().inspect([told = std::move(told)](const membership::gossip_actor::report& seen) {
                  std::vector<named_node> there;
                  for (const auto& one : seen.members)
                    if (one.state == membership::state::alive) there.push_back({one.name, one.id.node});
                  told(std::move(there));
                });
              },
          .changes = [&node] { return node.router().times_changed(); },
          .ready =
              [&node](std::function<void(result<void>)> told) {
                node.gossip().inspect([name = node.shared->name,
                                       told = std::move(told)](const membership::gossip_actor::report& seen) {
                  told(readiness_of(seen, name));
                });
              },
          .service_ready =
              [&node](const std::string& service, std::function<void(result<void>)> done) {
                node.gossip().inspect(
                    [service, done = std::move(done)](const membership::gossip_actor::report& seen) {
                      done(service_readiness(seen.members, service));
                    });
              },
          .time_until_stuck = [&node] { return node.server().stuck_at() - runtime::now(); },
          .metrics = [&node](std::function<void(text_writer)> told) { ask_metrics(node, std::move(told)); },
          .spans =
              [&node](telemetry::span_position since, std::function<void(telemetry::span_writer)> told) {
                ask_spans(node, since, std::move(told));
              },
          .origin = {node.shared->cluster, group_of(node.shared->name), node.shared->name},
          .warn = [&node](const std::string& what) { node.shared->log->warn(what); },
          .log_throttled = runtime::rate_limited_logger(node.shared->log, "gateway")};
}

}  // namespace

std::unique_ptr<gateway_handle> start_gateway(managed_node& node, std::vector<listening_port> ports) {
  return std::make_unique<server>(std::move(ports), node.options.gateway, adapt(node));
}

}  // namespace troupe::gateway
