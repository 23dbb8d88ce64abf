// The gateway's ports with everything behind them, grouped by the event loop on which they run. Each class
// must be created, used and destroyed on that loop.
#pragma once

#include <functional>
#include <memory>

#include <troupe/async_event.hpp>

#include "gateway/acceptor.hpp"
#include "gateway/capnp_rpc/rpc_backend.hpp"
#include "gateway/executor.hpp"
#include "gateway/http/http_server.hpp"
#include "gateway/http/routes.hpp"
#include "gateway/kj_worker.hpp"
#include "runtime/actor_runtime.hpp"

namespace troupe::gateway {

/// The ports `gateway.listen` and `gateway.rpc_listen`, on the node's event loop.
class call_frontend {
 public:
  /// `worker` may be null unless `kj_worker::is_needed`. It must stop before this object is destroyed. The
  /// other references must outlive it. Throws `std::runtime_error` if a configured file is invalid.
  call_frontend(runtime::actor_runtime& engine, const options& config, const node_interface& node,
                kj_worker* worker);
  ~call_frontend() { tasks_.stop(); }

  void add_port(listening_port port);
  const http_authenticator& authenticator() const { return authenticator_; }
  /// Starts a graceful shutdown, and calls `on_drained` when no HTTP call is in flight.
  void drain(std::function<void()> on_drained);
  /// Closes the ports, rejects all new calls, and calls `on_drained` when the remaining responses have been
  /// sent.
  void close(std::function<void()> on_drained);

 private:
  kj_worker* const worker_;
  executor tasks_;
  async_event draining_;
  connection_table table_;
  const std::shared_ptr<memory_budget> budget_;
  schema_cache schemas_;
  client_authenticator clients_;
  http_authenticator authenticator_;
  rpc_backend rpc_;
  call_routes routes_;
  http_server http_;
  acceptor acceptor_;
};

/// The port `metrics_listen`. It has an event loop of its own, so that it can report that the node's loop is
/// stuck.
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
  connection_table table_;
  monitoring_routes routes_;
  http_server http_;
  acceptor acceptor_;
};

}  // namespace troupe::gateway
