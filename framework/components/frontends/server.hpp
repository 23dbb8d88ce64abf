// The gateway server, which lets clients without a Troupe library call services over HTTP, gRPC or Cap'n
// Proto RPC.
//
// The gateway sends calls through its node like any other client, so load balancing, retries and deadlines
// work the same way. It fetches service schemas from the replicas at run time, and needs no generated code.
// See framework/docs/guides/http-gateway.md.
//
// This class starts and stops the gateway's parts, each of which exists only if the options need it:
//
//   call_frontend         HTTP and gRPC, on the node's event loops
//   monitoring_frontend   the port for health checks and metrics, on a loop of its own
//   cluster_monitor       the dashboard's history, on a loop of its own
//   kj_worker             Cap'n Proto RPC, on a thread of its own
//   trace_export          the export of spans, on a thread of its own
#pragma once

#include <map>
#include <memory>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/time.hpp>

#include "actors/actor_runtime.hpp"
#include "capnp_rpc/kj_worker.hpp"
#include "dashboard/cluster_monitor.hpp"
#include "frontends/frontends.hpp"
#include "gateway/node_interface.hpp"
#include "monitoring/trace_export.hpp"
#include "net/event_loop.hpp"
#include "node/admin/gateway_handle.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Its functions block, so they must not be called on an event loop.
class server final : public gateway_handle {
 public:
  /// Returns once the ports are being served. `engine` must remain valid until `stop` has returned. Throws
  /// `std::runtime_error` if a configured file is invalid, or if no thread or file descriptor is available.
  server(std::vector<listening_port> ports, options config, node_interface node,
         telemetry::trace_export_settings tracing, runtime::actor_runtime& engine);
  server(const server&) = delete;
  server& operator=(const server&) = delete;
  ~server() override { stop(duration{0}); }

  const endpoint* address_of(route_set routes) const override {
    const auto found = addresses_.find(routes);
    return found == addresses_.end() ? nullptr : &found->second;
  }
  void drain(duration timeout) override;
  void stop(duration timeout) override;

 private:
  void start(std::vector<listening_port> ports);
  void create_call_frontend();
  void destroy_call_frontend();

  const options config_;
  const node_interface node_;
  runtime::actor_runtime& engine_;
  std::map<route_set, endpoint> addresses_;
  std::unique_ptr<telemetry::trace_export> traces_;
  std::unique_ptr<kj_worker> worker_;
  std::unique_ptr<dashboard::cluster_monitor> monitor_;
  std::unique_ptr<call_frontend> calls_;
  std::unique_ptr<net::event_loop> monitoring_loop_;
  std::unique_ptr<monitoring_frontend> monitoring_;
};

}  // namespace troupe::gateway
