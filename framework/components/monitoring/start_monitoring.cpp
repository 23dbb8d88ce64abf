// The entry point of `troupe::monitoring`. It starts and stops the monitoring port and the export of spans,
// each on a thread of its own. See framework/docs/guides/observability.md.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <troupe/principal.hpp>

#include "base/key_value_list.hpp"
#include "http/codec/uri.hpp"
#include "http/port/acceptor.hpp"
#include "http/port/loop_control.hpp"
#include "http/port/request_server.hpp"
#include "monitoring/grpc_probe.hpp"
#include "monitoring/health_endpoints.hpp"
#include "monitoring/span_collector.hpp"
#include "monitoring/trace_export.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::monitoring {

namespace {

/// The monitoring port has the limits of the gateway's port, but no TLS, proxies, path prefix or access log.
gateway::options limits_only(gateway::options config) {
  config.certificate = config.path_prefix = "";
  config.trusted_proxies.clear();
  config.access_log = false;
  return config;
}

/// The port `metrics_listen`, which serves health checks and metrics without authentication. Must be used on
/// its event loop, which is separate from the node's loops, so that it can report that one of them is stuck.
class monitoring_port {
 public:
  // The run queue has no pool, which a stuck service may be blocking, so metrics are formatted on this loop.
  monitoring_port(net::event_loop& loop, managed_node& node, const gateway::options& config,
                  net::owned_fd socket)
      : port_("monitoring", node, limits_only(config), http::connection_limit(config, 1)),
        tasks_(loop, runtime::run_queue::make(loop), port_.log_internal_error),
        health_(node, draining_, error_detail_level::full),
        server_(port_, tasks_, [this](http::client_request& request) { return serve(request); }),
        acceptor_(
            loop, port_, std::move(socket),
            [this](http::accepted_connection accepted) { server_.serve(std::move(accepted)); },
            [this](http::connection_id id) { server_.close_connection(id); }) {}

  ~monitoring_port() { tasks_.stop(); }

  /// Makes the readiness checks fail.
  void drain() {
    const auto scope = tasks_.enter();
    draining_.set();
  }

  /// Closes the port, and calls `on_closed` when the remaining responses have been sent.
  void close(std::function<void()> on_closed) {
    acceptor_.close();
    server_.close(std::move(on_closed));
  }

 private:
  task<> serve(http::client_request& request) {
    const auto path = http::normalize_path(request.head().target);
    if (!path) co_return request.fail({code::not_found, path.error().message});
    if (health_endpoints::is_probe(*path)) co_return co_await health_.serve_probe(request, *path);
    if (*path == "/metrics") {
      if (const auto charged = request.charge_to(principal_kind::anonymous); !charged)
        co_return request.fail(charged.error());
      co_return co_await health_.serve_metrics(request);
    }
    const bool is_readiness_probe = co_await is_grpc_probe(request, *path);
    if (is_readiness_probe) co_return co_await serve_grpc_probe(request, health_);
    if (serve_grpc_health != nullptr && path->starts_with(grpc_health_prefix))
      co_return co_await serve_grpc_health(request, port_, health_);
    request.fail({code::not_found,
                  "unknown path; this port serves only /metrics, /live, /ready and /ready/SERVICE, and gRPC "
                  "health checks if the program links troupe::gateway"});
  }

  http::port_state port_;
  http::executor tasks_;
  async_event draining_;
  health_endpoints health_;
  http::request_server server_;
  http::acceptor acceptor_;
};

telemetry::trace_export_settings make_trace_export_settings(managed_node& node) {
  const auto& tracing = node.options.tracing;
  return {.collect_spans = std::bind_front(collect_spans, std::ref(node)),
          .recorded_spans = node.telemetry.spans->export_signal(),
          .origin = describe_origin(node),
          .url = node.options.gateway.otlp_endpoint,
          .headers = parse_header_list(tracing.otlp_headers).value(),
          .timeout = tracing.otlp_timeout,
          .certificate_authority = tracing.otlp_certificate_authority,
          .warn = [&node](const std::string& message) { node.shared->log->warn(message); }};
}

class monitoring_extension final : public node_extension {
 public:
  monitoring_extension(managed_node& node, std::optional<net::listening_socket> socket,
                       const gateway::options& config) {
    if (!config.otlp_endpoint.empty()) traces_.emplace(make_trace_export_settings(node));
    if (!socket) return;
    loop_.emplace();
    http::run_and_wait(*loop_, [&] { port_.emplace(*loop_, node, config, std::move(socket->fd)); });
  }
  ~monitoring_extension() override { stop(duration{0}); }

  void drain(duration /*timeout*/) override {
    if (port_) http::run_and_wait(*loop_, [this] { port_->drain(); });
  }

  void stop(duration timeout) override {
    const auto deadline = runtime::now() + timeout;
    if (port_) {
      http::completion_group closed;
      http::run_and_wait(*loop_, [&] { port_->close(closed.add()); });
      closed.wait_until(deadline);
      http::run_and_wait(*loop_, [this] { port_.reset(); });
      loop_->stop();
    }
    if (traces_) traces_->stop(std::max<duration>(deadline - runtime::now(), 0s));
  }

 private:
  std::optional<telemetry::trace_export> traces_;
  std::optional<net::event_loop> loop_;
  std::optional<monitoring_port> port_;
};

}  // namespace

}  // namespace troupe::monitoring

std::unique_ptr<troupe::node_extension> troupe::start_monitoring(managed_node& node,
                                                                 std::optional<net::listening_socket> socket,
                                                                 const gateway::options& config) {
  return std::make_unique<monitoring::monitoring_extension>(node, std::move(socket), config);
}
