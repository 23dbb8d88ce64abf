// The endpoints for liveness probes, readiness probes and metrics scrapes:
//
//   GET /live               200 if the port responds at all
//   GET /ready              200 if this node is a ready member or observer, and has no stuck service
//   GET /live/shop.Cart     200 if the service has a live replica
//   GET /ready/shop.Cart    200 if the service has a live replica that is ready and not stuck
//   GET /metrics            this node's metrics, in the Prometheus text format
//   grpc.health.v1.Health   the same readiness, in gRPC's standard health checking protocol
//
// All of them except /live depend on the node's event loops. The monitoring port has a loop of its own, and
// responds with 503 if any of the node's loops is stuck. During a drain, nothing is ready. Neither is the
// node until the keys that verify JWTs are loaded.
#pragma once

#include <string>
#include <string_view>

#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>

#include "gateway/http/call_protocol.hpp"
#include "gateway/http/client_request.hpp"
#include "gateway/http/http_authenticator.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/schema_cache.hpp"

namespace troupe::gateway {

/// Must be used on one `executor`.
class health_endpoints {
 public:
  /// If `exposed` is not null, a hidden service is reported like one that does not exist. With minimal
  /// `detail`, a failed check gives no reason. `authenticator` may be null. The arguments must outlive this
  /// object.
  health_endpoints(const node_interface& node, const async_event& draining, schema_cache* exposed,
                   const http_authenticator* authenticator, error_detail_level detail)
      : node_(node), draining_(draining), exposed_(exposed), authenticator_(authenticator), detail_(detail) {}

  /// Returns true for the paths of all endpoints but /metrics.
  static bool is_health_check(std::string_view path);
  /// REQUIRES: `is_health_check(path)`.
  task<> serve_health_check(client_request& request, call_protocol& protocol, std::string_view path);
  task<> serve_metrics(client_request& request);

 private:
  enum class condition : bool { live, ready };

  task<> serve_grpc(client_request& request, call_protocol& protocol, std::string_view method);
  /// Checks `service`, or the node if `service` is empty. Errors: `not_found` if the service has no live
  /// replica; `unavailable`.
  task<result<void>> check(condition wanted, const std::string& service);
  task<result<void>> query_node(condition wanted, const std::string& service);
  /// Returns how long to wait for the node's event loops before one counts as stuck.
  duration stuck_timeout() const;
  void send_unavailable(client_request& request, const error& reason) const;

  const node_interface& node_;
  const async_event& draining_;
  schema_cache* const exposed_;
  const http_authenticator* const authenticator_;
  const error_detail_level detail_;
};

}  // namespace troupe::gateway
