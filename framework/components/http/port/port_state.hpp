// The state of one HTTP port that all event loops share, so that its limits apply to the node as a whole.
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <string>

#include "http/port/client_limits.hpp"
#include "http/port/connection_table.hpp"
#include "http/port/executor.hpp"
#include "http/port/port_metrics.hpp"
#include "http/port/server_certificate.hpp"
#include "http/port/throttled_log.hpp"
#include "node/admin/managed_node.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::http {

/// Returns the limit on connections for a port that may use `sixteenths` of the process's file descriptors,
/// and runs on `loop_count` event loops. The rest is left for cluster connections and files.
std::size_t connection_limit(const gateway::options& config, std::size_t sixteenths,
                             std::size_t loop_count = 1);

/// Each member is thread-safe.
struct port_state {
  /// `port_name` starts the port's error messages in the log. `host` must outlive this object. Throws
  /// `std::runtime_error` if the certificate cannot be loaded.
  port_state(std::string port_name, managed_node& host, gateway::options port_config,
             std::size_t max_connections);

  /// Returns a log with a rate limit of its own; see `make_throttled_log`.
  log_function make_log() const { return make_throttled_log(node.shared->log, name); }

  const std::string name;
  managed_node& node;
  const gateway::options config;
  connection_table connections;
  client_limits limits;
  /// The memory of the event loops' eviction pools; see `waiting_pools`.
  const runtime::budget_ptr waiting_for_unauthenticated = make_memory_share(
                                node.shared->memory, runtime::memory_percent::gateway_waiting),
                            waiting_for_clients = make_memory_share(node.shared->memory,
                                                                    runtime::memory_percent::gateway_waiting);
  std::optional<server_certificate> certificate;
  /// An overloaded event loop sets this, and the acceptor passes it to `net::listener::throttle` and clears
  /// it.
  std::atomic<time_point> throttled_until{};
  /// An event loop sets this when it defers a TLS handshake. The acceptor then slows down, and clears it.
  std::atomic<bool> do_handshakes_wait{false};
  port_metrics metrics;
  const log_function log_internal_error = make_log(), log_call_error = make_log();
};

/// Yields the member list of `node`. Must be awaited on an `executor`.
inline auto inspect_membership(managed_node& node) {
  return await_callback<membership::gossip_actor::report>(
      [&node](auto on_done) { node.gossip().inspect(on_done); });
}

}  // namespace troupe::http
