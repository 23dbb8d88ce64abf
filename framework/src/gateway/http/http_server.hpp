// Serves HTTP on one of the gateway's ports. It runs a coroutine for each request, and destroys it when the
// response has been sent or the client has gone, which cancels whatever the request was waiting for.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <troupe/gateway/interface/options.hpp>
#include <troupe/task.hpp>

#include "base/ip_range.hpp"
#include "gateway/acceptor.hpp"
#include "gateway/executor.hpp"
#include "gateway/http/call_protocol.hpp"
#include "gateway/http/client_request.hpp"
#include "gateway/http/server_certificate.hpp"
#include "http/server.hpp"

namespace troupe::gateway {

class http_routes {
 public:
  /// Returns the task that responds to `request`. The function or the task may throw `request_failure`
  /// instead. `path` is normalized, and lacks the path prefix. The arguments outlive the task.
  virtual task<> serve(client_request& request, call_protocol& protocol, std::string_view path) = 0;

 protected:
  ~http_routes() = default;
};

/// Must be created, used and destroyed on the event loop of its executor.
class http_server {
 public:
  /// TLS, proxies, the path prefix and the access log apply only if `port` is `route_set::calls`. The
  /// references must outlive this object. Throws `std::runtime_error` if the certificate cannot be loaded.
  http_server(route_set port, http_routes& routes, executor& tasks, const options& config,
              const node_interface& node, connection_table& table, std::shared_ptr<memory_budget> budget);
  ~http_server();

  void serve(accepted_connection accepted);
  /// Ignores an unknown `id`.
  void close_connection(connection_id id) { server_->close_connection(id); }
  /// Asks clients to reconnect elsewhere, and sets `connection_info::rejects_calls` for new connections.
  void drain();
  /// Sets `connection_info::rejects_calls` for all connections.
  void reject_calls();
  bool has_http2_connections() const;
  bool has_unsent_output() const { return server_->has_unsent_output(); }

 private:
  class connection;
  class request_handler;

  const bool serves_calls_;
  http_routes& routes_;
  executor& tasks_;
  const options& config_;
  const node_interface& node_;
  connection_table& table_;
  const std::shared_ptr<memory_budget> budget_;
  const log_function log_error_;
  std::vector<ip_range> trusted_proxies_;
  std::optional<server_certificate> certificate_;
  bool is_draining_ = false;
  /// The requests that do not count as calls, apart from one for each connection; see `connection::admit`.
  call_limits other_requests_;
  std::map<connection_id, connection_info*> connections_;
  /// Shared because a posted function may find that it is gone. It is destroyed first, with all requests.
  std::shared_ptr<http::server> server_;
};

}  // namespace troupe::gateway
