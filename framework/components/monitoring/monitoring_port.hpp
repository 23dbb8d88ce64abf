// The port `metrics_listen`, which serves health checks and metrics without authentication.
#pragma once

#include <functional>
#include <string_view>

#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>

#include "http/port/acceptor.hpp"
#include "http/port/request_server.hpp"
#include "monitoring/health_endpoints.hpp"

namespace troupe::monitoring {

inline constexpr std::string_view grpc_health_prefix = "/grpc.health.v1.Health/";

/// Serves a request whose path starts with `grpc_health_prefix`. This is a weak symbol, which is null unless
/// the program links `troupe::gateway`. The arguments must outlive the task.
[[gnu::weak]] task<> serve_grpc_health(http::client_request& request, const http::port_state& port,
                                       health_endpoints& health);

/// Must be created, used and destroyed on its event loop. That should be none of the node's loops, so that
/// the port can report that one of them is stuck.
class monitoring_port {
 public:
  /// Starts serving the listening `socket`. The references must outlive this object.
  monitoring_port(net::event_loop& loop, managed_node& node, const gateway::options& config,
                  net::owned_fd socket);
  ~monitoring_port() { tasks_.stop(); }

  /// Makes the readiness checks fail.
  void drain();
  /// Closes the port, and calls `on_closed` when the remaining responses have been sent.
  void close(std::function<void()> on_closed);

 private:
  task<> serve(http::client_request& request);

  http::port_state port_;
  http::executor tasks_;
  async_event draining_;
  health_endpoints health_;
  http::request_server server_;
  http::acceptor acceptor_;
};

}  // namespace troupe::monitoring
