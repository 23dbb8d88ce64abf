// The server's network front end. It accepts inbound connections, performs their handshakes, enforces
// connection limits and timeouts, and routes each frame that it reads:
//
// - Handshakes, pings and load queries are handled here.
// - Requests and cancellations go to the `request_dispatcher`.
// - Stream items and flow-control credit go to the connection's `client_session`.
// - Push-pull sync messages go to the membership protocol.
//
// Calls from this process take the same path through an in-memory inbox.
//
// Each event loop has its own ingress, which is used only on that loop. The first one accepts all
// connections, and hands each to its loop before the TLS handshake.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "net/connection.hpp"
#include "net/listener.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/inbox.hpp"
#include "runtime/node_context.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "server/arrival_times.hpp"
#include "server/client_session.hpp"
#include "server/connection_registry.hpp"
#include "server/hosted_service.hpp"
#include "server/incoming_request.hpp"
#include "server/options.hpp"
#include "server/request_dispatcher.hpp"
#include "wire/frame.hpp"
#include "wire/message.hpp"

namespace troupe::server {

class ingress final : public net::connection::owner {
 public:
  /// Callbacks into the membership protocol, for the push-pull sync in which two nodes exchange member lists.
  ///
  /// `on_sync_message` receives each sync message, together with its connection, the identity in the peer's
  /// certificate and a `sync_responder`. The responder is thread-safe. It sends `message`,
  /// if not empty, and then closes the connection if `reason` is not empty. `on_sync_closed` is called when a
  /// connection that carried a sync closes.
  struct collaborators {
    using sync_responder = std::function<void(std::vector<std::byte> message, std::string reason)>;
    std::function<void(connection_id, const std::optional<principal>& peer_identity, std::vector<std::byte>,
                       sync_responder)>
        on_sync_message;
    std::function<void(connection_id)> on_sync_closed;
    /// Runs a function on another event loop, with that loop's ingress. Must be thread-safe.
    std::function<void(std::size_t loop, std::function<void(ingress&)>)> post_to_loop;
  };

  /// `registry`, `services` and `dispatcher` must outlive this object.
  ingress(const runtime::node_context& shared, net::event_loop& loop, const server::options& options,
          connection_registry& registry, const service_table& services, request_dispatcher& dispatcher,
          collaborators callbacks);

  /// Makes this ingress accept the node's connections. Call it before `start_accepting`.
  void listen(net::owned_fd listen_socket);
  /// Starts receiving this node's own requests. `wake` may be called from any thread, and must schedule a
  /// call to `read_local`.
  void start(std::function<void()> wake);
  void start_accepting();
  void stop_accepting();
  /// Closes all connections and listeners, and the inbox for local requests.
  void close(const std::string& reason);

  /// The inbox into which this node's router puts requests for this node.
  const std::shared_ptr<runtime::inbox<wire::frame>>& local_requests() const { return local_requests_; }
  /// Processes the frames in `local_requests()`.
  void read_local(time_point now);

  /// Notifies every connected caller that this node is shutting down, like HTTP/2 GOAWAY.
  void send_go_away(const std::string& reason);
  /// Returns the number of established connections with output that has not been written to the socket yet.
  std::size_t count_unflushed_connections() const;
  /// Closes connections that have exceeded the handshake, idle or write timeout, or whose credentials have
  /// expired or were revoked. Call it about once a second.
  void close_expired_connections(time_point now);
  /// Sends an unsolicited pong, at most every 200 ms, on each connection whose reading is paused by a memory
  /// limit. The caller's pings are not read on such a connection, so the caller would otherwise consider this
  /// node unresponsive. Call it after each `request_dispatcher::deliver_due`.
  void keep_paused_connections_alive(time_point now);
  /// Calls `request_dispatcher::release_overdue_slots` for all sessions. Call it once a second.
  void release_overdue_slots(time_point now);

  void collect_stats(std::vector<runtime::connection_stats>& stats, runtime::counters& counters) const;

 private:
  /// The resource usage of one connection, which is tracked to enforce the limits on its peer.
  struct connection_usage {
    std::string name;  // The peer's name in the registry. Empty before the handshake.
    runtime::permit buffers;
    runtime::permit unsent;
    bool waits_for_budget = false;
    bool paused = false;           // Reading is paused for memory or for congestion.
    std::uint64_t sent_bytes = 0;  // Total bytes sent, as of the last write timeout check.
    // When the queued output stopped making progress, or `never` if no output is queued.
    time_point blocked_since = never;
  };
  struct inbound_connection {
    client_session session;
    std::unique_ptr<net::connection> connection;
    endpoint address;
    time_point accepted{};
    time_point last_activity{};
    arrival_times arrivals;
    connection_usage usage;
    std::uint64_t received_bytes = 0;  // Total bytes received, as of the last idle check.
    std::size_t partial_bytes = 0;     // Bytes of partially received frames.
    bool is_over_limit = false;        // Accepted beyond `max_connections`, only to be sent a rejection.
    enum class sync { none, idle, responding } sync = sync::none;
  };
  struct read_progress {
    connection_id id = 0;  // 0 means no connection.
    std::uint64_t received_bytes = 0;
  };
  struct event_counters {
    std::uint64_t accepted = 0, rejected = 0, failed_handshakes = 0, rejected_handshakes = 0, bad_frames = 0,
                  closed = 0, incomplete_handshakes = 0, syncs_served = 0, load_queries = 0,
                  credentials_ended = 0;
  };

  void on_open(net::connection& connection) override;
  void on_frames(net::connection& connection, std::vector<wire::frame>& frames) override;
  void on_closed(net::connection& connection, const std::string& reason) override;
  void on_congestion(net::connection& connection, congestion state) override;
  void on_partial_input(net::connection& connection, std::size_t bytes) override;
  void on_output_held(net::connection& connection, std::size_t bytes) override;

  // Per-peer limits (see connection_registry.hpp and peer_budget.hpp).
  /// See `connection_registry::complete_handshake`.
  result<std::shared_ptr<peer_budget>> add_peer(inbound_connection& peer, node_id node);
  /// Pauses or resumes reading, depending on the connection's output queue and the peer's memory budget.
  void apply_backpressure(inbound_connection& peer);
  static void update_reading(inbound_connection& peer);
  /// Returns the result of `connection_registry::update_partial`.
  std::array<connection_id, 2> set_partial_bytes(inbound_connection& peer, std::size_t bytes);
  /// See `connection_registry::must_wait`.
  bool waits_for_other_connection(const inbound_connection& peer) const;
  /// Closes `connection_registry::blocking_connection` if it receives too slowly. Called about once a second.
  void close_blocking_connection();
  /// Records the connection's write progress. Returns true if queued output has made no progress for
  /// `tuning::write_timeout`.
  bool check_write_timeout(inbound_connection& peer, time_point now) const;

  void add_listener(net::owned_fd listen_socket);
  void accept(net::owned_fd fd, endpoint address);
  /// Starts serving an accepted connection on this loop.
  void adopt(net::owned_fd fd, const endpoint& address, const connection_registry::assignment& assigned);
  void evict_handshake(inbound_connection& peer);
  /// Calls `action` on the event loop of the connection `id`, immediately if that is the current loop.
  /// Thread-safe.
  void run_on_loop_of(connection_id id, std::function<void(ingress&)> action);
  /// Like `run_on_loop_of`, but does nothing if the connection has closed by then.
  void run_on_connection(connection_id id, std::function<void(ingress&, inbound_connection&)> action);
  /// Sends `reason` to the peer and closes the connection.
  static void reject(net::connection& connection, const error& reason);
  error connection_limit_error() const;
  // Frame handlers. An error means that the peer violated the protocol and its connection must be closed.
  result<void> read_frame(connection_id id, inbound_connection& peer, wire::frame&& frame);
  result<void> read_hello(connection_id id, inbound_connection& peer, const wire::message& message);
  result<void> read_sync(connection_id id, inbound_connection& peer, const wire::message& message);
  void send_sync_response(inbound_connection& peer, const std::vector<std::byte>& response,
                          const std::string& reason);
  /// Handles the frames of calls and streams, which local callers send too. `arrivals` is null for those.
  result<void> read_call_frame(wire::frame&& frame, client_session& session, arrival_times* arrivals,
                               time_point now);
  void read_load_query(inbound_connection& peer, const wire::message& message, time_point now);

  const runtime::node_context& shared_;
  server::options options_;
  connection_registry& registry_;
  const service_table& services_;
  request_dispatcher& dispatcher_;
  collaborators callbacks_;
  net::event_loop& loop_;
  std::vector<std::unique_ptr<net::listener>> listeners_;
  bool accepting_ = true;

  std::unordered_map<connection_id, inbound_connection> connections_;
  read_progress blocking_;  // As of the last `close_blocking_connection`.
  time_point next_keepalive_{};
  client_session local_session_;  // The session of callers in this process. It has no connection.
  std::shared_ptr<runtime::inbox<wire::frame>> local_requests_;
  std::vector<wire::frame> local_frames_;

  event_counters counters_;
  runtime::rate_limited_logger log_error_;
};

}  // namespace troupe::server
