// The thread for the Cap'n Proto RPC port, which needs KJ's event loop.
#pragma once

#include <functional>
#include <thread>

#include "actors/inbox.hpp"
#include "capnp_rpc/rpc_backend.hpp"
#include "gateway/acceptor.hpp"
#include "gateway/node_interface.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// The functions are thread-safe and do not block, except for `stop`. After `stop`, they do nothing.
class kj_worker {
 public:
  /// Starts the thread. The references must outlive this object. Throws `std::runtime_error` if no thread or
  /// file descriptor is available.
  kj_worker(const options& config, const node_interface& node);
  ~kj_worker() { stop(); }

  /// Serves Cap'n Proto RPC on `connection`. The other arguments must remain valid until `stop` has
  /// returned.
  void serve_rpc(accepted_connection connection, connection_table& table, client_limits& limits,
                 rpc_backend& backend);
  /// Ignores an unknown `id`.
  void close_connection(connection_id id);
  /// Rejects new RPC calls, and calls `on_drained` when `limits` has no calls in flight.
  void drain(const client_limits& limits, std::function<void()> on_drained);
  /// Closes all connections and joins the thread. Not thread-safe.
  void stop();

 private:
  class state;
  using job = std::function<void(state&)>;

  runtime::inbox<job> jobs_;
  std::thread thread_;
};

}  // namespace troupe::gateway
