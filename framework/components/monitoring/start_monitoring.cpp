// The entry point of `troupe::monitoring`. It starts and stops the monitoring port and the export of spans,
// each on a thread of its own. See framework/docs/guides/observability.md.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/key_value_list.hpp"
#include "http/port/loop_control.hpp"
#include "monitoring/monitoring_port.hpp"
#include "monitoring/span_collector.hpp"
#include "monitoring/trace_export.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe {

namespace {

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
  std::optional<monitoring::monitoring_port> port_;
};

}  // namespace

std::unique_ptr<node_extension> start_monitoring(managed_node& node,
                                                 std::optional<net::listening_socket> socket,
                                                 const gateway::options& config) {
  return std::make_unique<monitoring_extension>(node, std::move(socket), config);
}

}  // namespace troupe
