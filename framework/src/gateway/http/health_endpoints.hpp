// The endpoints for liveness probes, readiness probes and metrics scrapes:
//
//   GET /live               200 if the gateway responds at all
//   GET /ready              200 if this node is a ready member or observer, and has no stuck service
//   GET /live/shop.Cart     200 if the service has a live replica
//   GET /ready/shop.Cart    200 if the service has a live replica that is ready and not stuck
//   GET /metrics            this node's metrics, in the Prometheus text format
//
// All endpoints except /live depend on the node's event loop, and return 503 if that loop is stuck. During a
// drain, /ready and /ready/SERVICE return 503. So does /ready until the keys that verify JWTs are loaded.
#pragma once

#include <string_view>

#include <kj/async.h>
#include <kj/common.h>
#include <kj/timer.h>

#include "gateway/http/http_authenticator.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/interface/route_set.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/schema_cache.hpp"
#include "gateway/shutdown_signal.hpp"

namespace troupe::gateway {

class health_endpoints {
 public:
  /// The reference arguments must outlive this object. Unless `routes` is `monitoring`, a hidden service is
  /// reported like one that does not exist. With minimal `detail`, a failed check gives no reason.
  health_endpoints(const node_interface& node, schema_cache& schemas, kj::Timer& timer,
                   const shutdown_signal& shutdown, route_set routes, error_detail detail,
                   const http_authenticator& auth)
      : node_(node),
        schemas_(schemas),
        timer_(timer),
        shutdown_(shutdown),
        routes_(routes),
        detail_(detail),
        authenticator_(auth) {}

  /// Handles a request for /live, /ready, /metrics or their per-service forms. Returns null for other paths.
  kj::Maybe<kj::Promise<void>> try_handle(std::string_view path, const responder& output);

 private:
  kj::Promise<void> send(const reply& response, const responder& output) const;
  kj::Maybe<kj::Promise<reply>> query_node(std::string_view path);
  kj::Promise<reply> check_ready();
  kj::Promise<reply> check_service_ready(const std::string& service);
  kj::Promise<reply> check_service_live(const std::string& service);
  kj::Promise<reply> collect_metrics();

  const node_interface& node_;
  schema_cache& schemas_;
  kj::Timer& timer_;
  const shutdown_signal& shutdown_;
  const route_set routes_;
  const error_detail detail_;
  const http_authenticator& authenticator_;
};

}  // namespace troupe::gateway
