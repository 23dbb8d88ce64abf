#include "sidecar.hpp"

#include <cstdio>
#include <utility>

#include "gateway/config/options.hpp"
#include "http/port/loop_control.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/admin/managed_node.hpp"
#include "runtime/blocking.hpp"

namespace troupe::attach {

namespace {

/// Lets short streams finish, and lets callers learn of the shutdown before they reopen their watches.
constexpr duration watch_grace_period = 1s;

}  // namespace

sidecar::sidecar(const node& own_node, sidecar_state& state)
    : node_(node_access(own_node).managed()), loop_(node_.shared->engine.loop()), state_(state) {
  auto& server = state.server.emplace(state.config, *node_.shared);
  std::string outbound;
  if (!state.config.outbound.empty()) {
    auto listener = net::listen_tcp(parse_endpoint(state.config.outbound).value());
    if (!listener) throw start_error(listener.error());
    outbound = to_string(listener->bound);
    outbound_port_ =
        start_gateway(node_, *std::move(listener),
                      gateway::outbound_options(node_.options.gateway, server.max_message_bytes));
    node_.shared->log->info("node {} is accepting outgoing calls at {}", node_.shared->name, outbound);
  }
  std::printf("%s\n%s%s", to_string(own_node.address()).c_str(), outbound.c_str(),
              outbound.empty() ? "" : "\n");
  std::fflush(stdout);
  if (!state.config.command.empty())
    state.process.emplace(state.config.command, state.config.port(), outbound);
  state.monitor.emplace(own_node, state.config, server, state.process ? &*state.process : nullptr);
  http::run_and_wait(loop_, [this] {
    executor_.emplace(loop_, node_.shared->engine.make_run_queue(&loop_),
                      http::make_throttled_log(node_.shared->log, "attach"));
    executor_->spawn(state_.monitor->run());
  });
}

void sidecar::collect_metrics(metric_set& metrics) const {
  if (outbound_port_) outbound_port_->collect_metrics(metrics);
}

void sidecar::drain(duration) {
  stop_deadline_ = runtime::now() + node_.options.drain_timeout;
  loop_.post_at(runtime::now() + watch_grace_period, [&server = *state_.server] {
    server.ends_watches = true;
    server.changed.notify();
  });
}

// A stopping server closes its listener first, but its own channels stay connected until it exits.
bool sidecar::is_outbound_port_needed() const {
  if (!outbound_port_) return false;
  metric_set metrics;
  outbound_port_->collect_metrics(metrics);
  const auto has_any = [&](std::string_view name) { return metrics.at(name).begin()->second.value > 0; };
  return has_any("gateway_connections") ||
         (has_any("gateway_connections_accepted") && state_.monitor->is_listening());
}

void sidecar::before_leaving() {
  const auto time_left = [this] { return stop_deadline_ - runtime::now(); };
  if (!state_.process && is_outbound_port_needed()) {
    node_.shared->log->info("keeping the outbound port open until the gRPC server has exited");
    if (!runtime::poll_until([this] { return !is_outbound_port_needed(); }, time_left(), 50ms))
      node_.shared->log->warn(
          "closing the outbound port while the gRPC server is still running; stop the server sooner, or "
          "raise drain_timeout");
  }
  disconnect();
  if (state_.process) state_.process->stop(time_left());
}

void sidecar::disconnect() {
  http::run_and_wait(loop_, [this] {
    executor_.reset();
    state_.server->disconnect("the node is shutting down");
  });
}

void sidecar::stop(duration) {
  disconnect();
  if (outbound_port_) outbound_port_->stop(0s);
}

}  // namespace troupe::attach
