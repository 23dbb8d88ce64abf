// The endpoints for liveness probes, readiness probes and metrics scrapes:
//
//   GET /live               200 unless a service has been stuck for a minute
//   GET /ready              200 if this node is a ready member or observer, and has no stuck service
//   GET /live/shop.Cart     200 if the service has a live replica
//   GET /ready/shop.Cart    200 if the service has a live replica that is ready and not stuck
//   GET /metrics            this node's metrics, in the Prometheus text format, if /live succeeds
//
// The monitoring port and the gateway's port both serve them.
//
// All of them except /live depend on the node's event loops. The monitoring port has a loop of its own, and
// responds with 503 if any of the node's loops is stuck. During a drain, nothing is ready. Neither is the
// node until the keys that verify JWTs are loaded.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/options/gateway.hpp>
#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>

#include "http/port/client_request.hpp"
#include "http/port/port_state.hpp"
#include "membership/swim/member.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::monitoring {

/// Returns the sorted, distinct names of the services on live members. The admin service, which every node
/// has, is excluded.
std::vector<std::string> live_service_names(const std::vector<membership::member>& members);

/// Succeeds if `service` has at least one replica on a live member in `ready` mode, not counting replicas
/// that are starting, not ready, or stuck (that have work but make no progress).
/// REQUIRES: `live_service_names` has the service.
result<void> service_readiness(const std::vector<membership::member>& members, const std::string& service);

/// Must be used on one `http::executor`.
class health_endpoints {
 public:
  /// Returns false for a service that must be reported like one that does not exist.
  using service_filter = std::function<task<bool>(std::string service)>;

  /// With minimal `detail`, a failed check gives no reason. Without `is_visible`, all services are visible.
  /// The references must outlive this object.
  health_endpoints(managed_node& node, const async_event& draining, error_detail_level detail,
                   service_filter is_visible = {})
      : node_(node), draining_(draining), detail_(detail), is_visible_(std::move(is_visible)) {}

  /// Returns true for the paths of all endpoints but /metrics.
  static bool is_probe(std::string_view path);
  /// REQUIRES: `is_probe(path)`.
  task<> serve_probe(http::client_request& request, std::string_view path);
  task<> serve_metrics(http::client_request& request);

  enum class condition : bool { live, ready };
  /// Checks `service`, or the node if `service` is empty. Errors: `not_found` if the service has no live
  /// replica; `unavailable`.
  task<result<void>> check(condition wanted, const std::string& service);
  const async_event& draining() const { return draining_; }

 private:
  task<result<void>> query_node(condition wanted, const std::string& service);
  /// Returns how much longer the node's least responsive event loop may stay unresponsive before it counts as
  /// stuck. The result is negative if it is already stuck.
  duration time_until_stuck() const;
  /// Returns how long to wait for the node's event loops before one counts as stuck.
  duration stuck_timeout() const;
  void send_unavailable(http::client_request& request, const error& reason) const;

  managed_node& node_;
  const async_event& draining_;
  const error_detail_level detail_;
  const service_filter is_visible_;
};

inline constexpr std::string_view grpc_health_prefix = "/grpc.health.v1.Health/";

/// Serves a request whose path starts with `grpc_health_prefix`. This is a weak symbol, which is null unless
/// the program links `troupe::gateway`. The arguments must outlive the task.
[[gnu::weak]] task<> serve_grpc_health(http::client_request& request, const http::port_state& port,
                                       health_endpoints& health);

}  // namespace troupe::monitoring
