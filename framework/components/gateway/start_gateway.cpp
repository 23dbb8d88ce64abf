// The entry point of `troupe::gateway`, which lets clients without a Troupe library call services over HTTP
// or gRPC.
//
// The gateway sends calls through its node like any other client, so load balancing, retries and deadlines
// work the same way. It fetches service schemas from the replicas at run time, and needs no generated code.
// See framework/docs/guides/http-gateway.md.
#include <algorithm>
#include <functional>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <utility>
#include <vector>

#include "actors/actor_runtime.hpp"
#include "actors/clock.hpp"
#include "base/admin_services.hpp"
#include "gateway/call_port.hpp"
#include "monitoring/readiness.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::gateway {

namespace {

std::vector<named_node> live_nodes_of(const std::vector<membership::member>& members) {
  std::vector<named_node> live_nodes;
  for (const auto& member : members) {
    if (member.state != membership::state::alive) continue;
    const auto& services = member.registration.services;
    const auto actor_admin =
        std::ranges::find(services, actor_admin_service_name, &membership::service_entry::name);
    live_nodes.push_back({member.name, member.id.node, actor_admin != services.end()});
  }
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

node_interface make_node_interface(managed_node& node) {
  return {
      .name = node.shared->name,
      .cluster = node.shared->cluster,
      .cluster_client = reflection::dynamic_client(node.port),
      .channel = node.port,
      .list_services = [&node](auto on_done) { read_members(node, live_service_names, std::move(on_done)); },
      .list_members = [&node](auto on_done) { read_members(node, live_nodes_of, std::move(on_done)); },
      .inspect_membership = [&node](auto on_done) { node.gossip().inspect(std::move(on_done)); },
      .read_membership_events = [&node](std::uint64_t after,
                                        auto on_done) { node.gossip().history(after, std::move(on_done)); },
      .membership_version = [&node] { return node.router().membership_version(); },
      .report_conflicts =
          [&node](const auto& service, const auto& description) {
            node.disagreements.set({service, "schemas"}, description, *node.shared->log);
          },
      .report_jwt_keys = [&node] { node.has_jwt_keys = true; },
      .run_task =
          [&node](std::string name, std::function<task<>(context&)> work, duration timeout) {
            node.run_task(std::move(name), std::move(work), runtime::now() + timeout);
          },
      .warn = [&node](const std::string& message) { node.shared->log->warn(message); },
      .make_throttled_log = [&node] { return http::make_throttled_log(node.shared->log, "gateway"); }};
}

/// Returns null if the gateway has no dashboard.
std::unique_ptr<dashboard_backend> make_dashboard(const options& config, const node_interface& node) {
  if (start_dashboard != nullptr) return config.dashboard.value_or(true) ? start_dashboard(node) : nullptr;
  if (!config.dashboard.value_or(false)) return nullptr;
  throw std::runtime_error(missing_component_message("gateway.dashboard", "dashboard"));
}

/// Starts and stops the port and the dashboard. Its functions block, so they must not be called on an event
/// loop.
class gateway_extension final : public node_extension {
 public:
  gateway_extension(managed_node& node, const options& config)
      : engine_(node.shared->engine),
        node_(make_node_interface(node)),
        dashboard_(make_dashboard(config, node_)) {
    http::run_and_wait(engine_.loop(),
                       [&] { port_ = std::make_unique<call_port>(node, config, node_, dashboard_.get()); });
  }
  ~gateway_extension() override { stop(duration{0}); }

  void open(net::owned_fd socket) {
    while (port_->loop_count() < engine_.loop_count())
      http::run_and_wait(engine_.loop(port_->loop_count()), [this] { port_->add_loop(); });
    http::run_and_wait(engine_.loop(), [&] { port_->open(std::move(socket)); });
  }

  void collect_metrics(metric_set& metrics) const override {
    const std::lock_guard lock(port_mutex_);
    if (port_) port_->collect_metrics(metrics);
  }

  void drain(duration timeout) override {
    const auto deadline = runtime::now() + timeout;
    http::completion_group drained;
    http::run_and_wait(engine_.loop(), [&] { port_->drain(drained); });
    drained.wait_until(deadline);
  }

  void stop(duration timeout) override {
    if (!port_) return;
    const auto deadline = runtime::now() + timeout;
    http::completion_group closed;
    http::run_and_wait(engine_.loop(), [&] { port_->close(closed); });
    closed.wait_until(deadline);
    while (port_->loop_count() > 0)
      http::run_and_wait(engine_.loop(port_->loop_count() - 1), [this] { port_->remove_last_loop(); });
    http::run_and_wait(engine_.loop(), [this] {
      const std::lock_guard lock(port_mutex_);
      port_ = nullptr;
    });
    dashboard_ = nullptr;
  }

 private:
  runtime::actor_runtime& engine_;
  const node_interface node_;
  std::unique_ptr<dashboard_backend> dashboard_;
  std::unique_ptr<call_port> port_;
  mutable std::mutex port_mutex_;  // keeps `stop` from destroying the port during a scrape
};

}  // namespace

}  // namespace troupe::gateway

std::unique_ptr<troupe::node_extension> troupe::start_gateway(managed_node& node,
                                                              net::listening_socket socket,
                                                              const gateway::options& config) {
  auto extension = std::make_unique<gateway::gateway_extension>(node, config);
  extension->open(std::move(socket.fd));
  return extension;
}
