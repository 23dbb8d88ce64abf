// The port `gateway.listen`, with everything behind it.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "gateway/dashboard_backend.hpp"
#include "gateway/http/http_authenticator.hpp"
#include "gateway/schema_cache.hpp"
#include "http/port/acceptor.hpp"
#include "http/port/loop_control.hpp"
#include "http/port/request_server.hpp"

namespace troupe::gateway {

/// The node's first event loop accepts the connections, and hands each of them, before TLS, to the loop that
/// has the fewest. All loops share the limits, the credentials and the schemas.
///
/// Must be created, used and destroyed on the first loop, unless noted otherwise.
class call_port {
 public:
  /// `dashboard` is null if the dashboard is disabled. It, `host` and `node` must outlive this object. Throws
  /// `std::runtime_error` if a configured file is invalid.
  call_port(managed_node& host, const options& config, const node_interface& node,
            dashboard_backend* dashboard);
  /// REQUIRES: `loop_count()` is 0.
  ~call_port();

  /// Thread-safe.
  void collect_metrics(metric_set& metrics) const;
  /// Returns the number of event loops that serve HTTP.
  std::size_t loop_count() const { return loops_.size(); }
  /// Makes the node's next event loop serve HTTP. Must be called on that loop, before `open`.
  void add_loop();
  /// Closes the connections of the last loop, including those that are on their way to it. Must be called on
  /// that loop, after `close`.
  void remove_last_loop();

  /// Starts accepting connections on the listening `socket`.
  void open(net::owned_fd socket);
  /// Stops listening, so that clients and proxies connect to another gateway.
  /// `drained` completes when no call is in flight.
  void drain(http::completion_group& drained);
  /// Closes the port and rejects all new calls. `closed` completes when the remaining responses have been
  /// sent.
  void close(http::completion_group& closed);

 private:
  class http_loop;

  http::request_server& least_loaded_server() const;

  runtime::actor_runtime& engine_;
  const node_interface& node_;
  dashboard_backend* const dashboard_;
  http::port_state port_;
  http::executor tasks_;  // loads schemas and credentials
  schema_cache schemas_;
  http_authenticator authenticator_;
  std::vector<std::unique_ptr<http_loop>> loops_;
  std::optional<http::acceptor> acceptor_;
};

}  // namespace troupe::gateway
