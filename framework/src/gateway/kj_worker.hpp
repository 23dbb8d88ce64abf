// The thread for the gateway's features that need KJ's event loop: the Cap'n Proto RPC port, and the HTTP
// client that exports traces and downloads JWT keys. A gateway that uses none of them has no such thread.
#pragma once

#include <functional>
#include <string>
#include <thread>

#include <troupe/detail/runtime/inbox.hpp>
#include <troupe/gateway/interface/options.hpp>

#include "gateway/acceptor.hpp"
#include "gateway/capnp_rpc/rpc_backend.hpp"
#include "gateway/node_interface.hpp"

namespace troupe::gateway {

/// The functions are thread-safe and do not block, except for `stop`. After `stop`, they do nothing.
class kj_worker {
 public:
  /// Returns true if `config` enables a feature that needs this thread.
  static bool is_needed(const options& config);

  /// Starts the thread. The references must outlive this object. Throws `std::runtime_error` if a configured
  /// file is invalid, or if no thread or file descriptor is available.
  kj_worker(const options& config, const node_interface& node);
  ~kj_worker() { stop(duration{0}); }

  /// Serves Cap'n Proto RPC on `connection`. The other arguments must remain valid until `stop` has
  /// returned.
  void serve_rpc(accepted_connection connection, connection_table& table, client_limits& limits,
                 rpc_backend& backend);
  /// Ignores an unknown `id`.
  void close_connection(connection_id id);
  /// Downloads at most 1 MiB within five seconds. HTTPS servers are verified against the system's trust
  /// store.
  void fetch_url(const std::string& url, std::function<void(result<std::string>)> on_done);
  /// Rejects new RPC calls, and calls `on_drained` when `limits` has no calls in flight.
  void drain(const client_limits& limits, std::function<void()> on_drained);
  /// Exports the remaining spans for at most `timeout`, closes all connections and joins the thread. Not
  /// thread-safe.
  void stop(duration timeout);

 private:
  class state;
  using job = std::function<void(state&)>;

  runtime::inbox<job> jobs_;
  std::thread thread_;
};

}  // namespace troupe::gateway
