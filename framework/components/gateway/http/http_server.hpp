// Serves HTTP on one of the gateway's ports and one event loop. It runs a coroutine for each request, and
// destroys it when the response has been sent or the client has gone, which cancels whatever the request was
// waiting for.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include <troupe/task.hpp>

#include "base/ip_range.hpp"
#include "gateway/acceptor.hpp"
#include "gateway/executor.hpp"
#include "gateway/http/call_protocol.hpp"
#include "gateway/http/client_request.hpp"
#include "gateway/http/port_state.hpp"
#include "http/server.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

class http_routes {
 public:
  /// Returns the task that responds to `request`. The function or the task may throw `request_failure`
  /// instead. `path` is normalized, and lacks the path prefix. The arguments outlive the task.
  virtual task<> serve(client_request& request, call_protocol& protocol, std::string_view path) = 0;

 protected:
  ~http_routes() = default;
};

/// Must be created, used and destroyed on the event loop of its executor, unless noted otherwise.
class http_server {
 public:
  /// The arguments must outlive this object.
  http_server(port_state& port, http_routes& routes, executor& tasks, const options& config,
              const node_interface& node);
  ~http_server();

  /// Takes over a connection. Thread-safe; see `executor::dispatch`.
  void serve(accepted_connection accepted);
  /// Ignores an unknown `id`. Thread-safe; see `executor::dispatch`.
  void close_connection(connection_id id);
  /// Includes the connections that are still on their way to this loop. Thread-safe.
  std::size_t connection_count() const { return connection_count_; }
  /// Asks clients to reconnect elsewhere, and sets `connection_info::rejects_calls` for new connections.
  void drain();
  /// Sets `connection_info::rejects_calls` for all connections.
  void reject_calls();
  bool has_http2_connections() const;
  bool has_unsent_output() const { return server_->has_unsent_output(); }

 private:
  class connection;
  class request_handler;

  port_state& port_;
  http_routes& routes_;
  executor& tasks_;
  const options& config_;
  const node_interface& node_;
  std::vector<ip_range> trusted_proxies_;
  bool is_draining_ = false;
  std::atomic<std::size_t> connection_count_{0};
  std::map<connection_id, connection_info*> connections_;
  /// Shared because a posted function may find that it is gone. It is destroyed first, with all requests.
  std::shared_ptr<http::server> server_;
};

}  // namespace troupe::gateway
