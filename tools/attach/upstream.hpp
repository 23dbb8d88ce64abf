// The gRPC server as its callers see it: a pool of connections, and what is known about its state. The
// services and the monitor share it without locks, because all of them run on the node's first event loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/task.hpp>

#include "core/orca.hpp"
#include "core/server_status.hpp"
#include "loop_signal.hpp"
#include "options.hpp"
#include "runtime/budget.hpp"
#include "runtime/node_context.hpp"
#include "server_connection.hpp"

namespace troupe::attach {

class upstream {
 public:
  /// `config` must outlive this object. Throws `start_error` if a file for TLS is unusable.
  upstream(const options& config, const runtime::node_context& node);

  /// Looks up the server's addresses, and reads the files for TLS again. After a failure, the old ones
  /// remain.
  task<> resolve();
  /// Returns a session that can take another stream, or null.
  http::http2_client_session* find_session() const;
  /// Like `find_session`, but connects if necessary. Use the session before the next suspension.
  task<result<http::http2_client_session*>> connect();
  bool is_connected() const;
  bool is_short_of_memory() const {
    return !memory->has_room(std::min<std::size_t>(memory->limit() / 4, 24u << 20));
  }
  const options& config() const { return config_; }
  /// Changes whenever the server is connected again, and so may have another schema.
  std::uint64_t generation() const { return generation_; }
  /// Detects a frozen server, closes spare connections, and notifies `changed`. Call it twice per second.
  void check_connections(time_point now);
  /// Closes all connections, and opens none until the next `resolve`.
  void disconnect(const std::string& reason);
  /// Ignores an empty report, and one that follows another within 100 ms.
  void report_load(load_metrics report);

  const std::string scheme, authority;
  const std::size_t max_message_bytes;
  /// The node's memory, and its shares for responses that are being read and for the windows of streams.
  const runtime::budget_ptr memory, response_memory, window_memory;
  /// The shares for the fixed cost of calls. They are separate, so that streams cannot block unary calls.
  const runtime::budget_ptr unary_memory, stream_memory;

  /// Notified when the connections or the following members have changed.
  loop_signal changed;
  server_status status;
  load_metrics load;
  time_point load_reported_at{};
  bool ends_watches = false;  // The node is shutting down.

 private:
  /// Starts a connection, unless one is being opened.
  void dial();
  void on_dial_failed(const std::string& reason);
  void on_changed(server_connection& connection);

  const options& config_;
  net::event_loop& loop_;
  std::optional<http::tls_client_config> tls_;
  std::vector<net::socket_address> addresses_;  // The first one is tried first.
  std::vector<std::unique_ptr<server_connection>> connections_;
  server_connection* dialing_ = nullptr;
  time_point dialed_at_{}, last_input_{}, tls_read_at_{};
  std::size_t failed_addresses_ = 0;
  std::uint64_t generation_ = 0, failed_dials_ = 0;
  std::string dial_failure_;
  bool was_connected_ = false;
};

}  // namespace troupe::attach
