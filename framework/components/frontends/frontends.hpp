// The gateway's ports with everything behind them, grouped by the event loop on which they run. Each class
// must be created, used and destroyed on that loop, unless noted otherwise.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/synchronization.hpp>

#include "actors/actor_runtime.hpp"
#include "capnp_rpc/kj_worker.hpp"
#include "capnp_rpc/rpc_backend.hpp"
#include "frontends/completion_group.hpp"
#include "gateway/acceptor.hpp"
#include "gateway/executor.hpp"
#include "gateway/http/http_server.hpp"
#include "gateway/http/routes.hpp"

namespace troupe::gateway {

/// The ports `gateway.listen` and `gateway.rpc_listen`, on the node's first event loop. That loop accepts the
/// connections, and hands each HTTP connection, before TLS, to the loop that has the fewest. All loops share
/// the limits, the credentials and the schemas.
class call_frontend {
 public:
  /// `worker` may be null unless there is an RPC port. It must stop before this object is destroyed.
  /// `dashboard` is null if the dashboard is disabled. It and the other references must outlive this object.
  /// Throws `std::runtime_error` if a configured file is invalid.
  call_frontend(runtime::actor_runtime& engine, const options& config, const node_interface& node,
                kj_worker* worker, dashboard_backend* dashboard);
  /// REQUIRES: `loop_count()` is 0.
  ~call_frontend();

  /// Returns the number of event loops that serve HTTP.
  std::size_t loop_count() const { return loops_.size(); }
  /// Makes the node's next event loop serve HTTP. Must be called on that loop, before `add_port`.
  void add_loop();
  /// Closes the connections of the last loop, including those that are on their way to it. Must be called on
  /// that loop, after `close`.
  void remove_last_loop();

  void add_port(listening_port port);
  const client_limits& limits() const { return port_.limits; }
  const http_authenticator& authenticator() const { return authenticator_; }
  /// Starts a graceful shutdown. `drained` completes when no HTTP call is in flight.
  void drain(completion_group& drained);
  /// Closes the ports and rejects all new calls. `closed` completes when the remaining responses have been
  /// sent.
  void close(completion_group& closed);

 private:
  class http_loop;

  http_server& least_loaded_server() const;

  runtime::actor_runtime& engine_;
  const options& config_;
  const node_interface& node_;
  kj_worker* const worker_;
  dashboard_backend* const dashboard_;
  port_state port_;  // RPC connections use its connection table and limits too
  executor tasks_;   // loads schemas and JWT keys, and runs RPC calls
  schema_cache schemas_;
  client_authenticator clients_;
  http_authenticator authenticator_;
  rpc_backend rpc_;
  std::vector<std::unique_ptr<http_loop>> loops_;
  acceptor acceptor_;
};

/// The port `metrics_listen`. It has an event loop of its own, so that it can report that a loop of the node
/// is stuck.
class monitoring_frontend {
 public:
  /// `authenticator` may be null. The arguments must outlive this object.
  monitoring_frontend(net::event_loop& loop, const options& config, const node_interface& node,
                      const http_authenticator* authenticator, listening_port port);
  ~monitoring_frontend() { tasks_.stop(); }

  /// Makes the readiness checks fail.
  void drain();
  /// Closes the port, and calls `on_drained` when the remaining responses have been sent.
  void close(std::function<void()> on_drained);

 private:
  executor tasks_;
  async_event draining_;
  port_state port_;
  monitoring_routes routes_;
  http_server http_;
  acceptor acceptor_;
};

}  // namespace troupe::gateway
