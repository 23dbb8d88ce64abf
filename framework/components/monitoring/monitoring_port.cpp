#include "monitoring/monitoring_port.hpp"

#include <string>
#include <utility>

#include <troupe/principal.hpp>

#include "http/codec/uri.hpp"

namespace troupe::monitoring {

namespace {

/// The monitoring port has the limits of the gateway's port, but no TLS, proxies, path prefix or access log.
gateway::options limits_only(gateway::options config) {
  config.certificate = config.path_prefix = "";
  config.trusted_proxies.clear();
  config.access_log = false;
  return config;
}

}  // namespace

// The run queue has no pool, so metrics are formatted on this loop. A stuck service may be blocking the pool.
monitoring_port::monitoring_port(net::event_loop& loop, managed_node& node, const gateway::options& config,
                                 net::owned_fd socket)
    : port_("monitoring", node, limits_only(config), http::connection_limit(config, 1)),
      tasks_(loop, runtime::run_queue::make(loop), port_.log_internal_error),
      health_(node, draining_, error_detail_level::full),
      server_(port_, tasks_, [this](http::client_request& request) { return serve(request); }),
      acceptor_(
          loop, port_, std::move(socket),
          [this](http::accepted_connection accepted) { server_.serve(std::move(accepted)); },
          [this](http::connection_id id) { server_.close_connection(id); }) {}

void monitoring_port::drain() {
  const auto scope = tasks_.enter();
  draining_.set();
}

void monitoring_port::close(std::function<void()> on_closed) {
  acceptor_.close();
  server_.close(std::move(on_closed));
}

task<> monitoring_port::serve(http::client_request& request) {
  const auto path = http::normalize_path(request.head().target);
  if (!path) co_return request.fail({code::not_found, path.error().message});
  if (health_endpoints::is_probe(*path)) co_return co_await health_.serve_probe(request, *path);
  if (*path == "/metrics") {
    if (const auto charged = request.charge_to(principal_kind::anonymous); !charged)
      co_return request.fail(charged.error());
    co_return co_await health_.serve_metrics(request);
  }
  if (serve_grpc_health != nullptr && path->starts_with(grpc_health_prefix))
    co_return co_await serve_grpc_health(request, port_, health_);
  request.fail({code::not_found,
                "unknown path; this port serves only /metrics, /live, /ready and /ready/SERVICE, and gRPC "
                "health checks if the program links troupe::gateway"});
}

}  // namespace troupe::monitoring
