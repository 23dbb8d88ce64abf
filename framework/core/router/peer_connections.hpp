// The pool of this node's outbound connections, with one current connection per peer.
//
// The pool tracks peer addresses, dials, performs the handshake, dispatches incoming frames and runs
// keepalive checks. It also replaces a connection that has become silent, or whose credentials are
// outdated or about to expire. It reports events to the router, which decides how they affect calls.
// Used only on the event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "net/connection.hpp"
#include "net/keepalive.hpp"
#include "router/calls/connection_renewal.hpp"
#include "router/calls/node_table.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/node_context.hpp"
#include "wire/control_frames.hpp"
#include "wire/features.hpp"
#include "wire/hello.hpp"
#include "wire/message.hpp"

namespace troupe::router {

/// A membership update: a node's current state and the address that it listens on.
struct node_change {
  node_view view;
  endpoint address;
};

class peer_connections final : public net::connection::owner {
 public:
  /// Receives connection events. Every callback except `on_unresponsive` may call back into the pool to send,
  /// dial or disconnect.
  class listener {
   public:
    virtual ~listener() = default;
    virtual void on_node_change(const node_view& view, time_point now) = 0;
    /// The handshake has completed, and the connection is ready for requests.
    virtual void on_connection_up(node_id node, time_point now) = 0;
    /// The connection was closed or could not be established. `reason` is human-readable.
    virtual void on_connection_down(node_id node, const std::string& reason, time_point now) = 0;
    virtual void on_congestion(node_id node, congestion state, time_point now) = 0;
    /// Frames have arrived on an established connection. Called before the callbacks for the individual
    /// frames.
    virtual void on_activity(node_id node, time_point now) = 0;
    /// A response has arrived. Returning an error closes the connection.
    virtual result<void> on_response(node_id node, wire::message_ptr response, time_point now) = 0;
    /// A stream item or a credit frame has arrived. Returning an error closes the connection.
    virtual result<void> on_stream_message(node_id node, wire::message_ptr message) = 0;
    /// Part of a large response or stream item has arrived, and `bytes` is its full size. Called again as
    /// more of it arrives. If this returns false, the message is discarded and never delivered.
    virtual bool on_partial_message(node_id node, attempt_id attempt, std::size_t bytes, time_point now) = 0;
    virtual void on_load_response(node_id node, const wire::load_response& response, time_point now) = 0;
    virtual void on_keepalive_ping(node_id node, time_point now) = 0;
    /// The node has responded to a ping, or to the handshake of a new connection that replaces the pinged
    /// one.
    virtual void on_pong(node_id node, time_point now) = 0;
    /// The keepalive timed out, but the connection is still open. `check` calls this once each time the node
    /// becomes unresponsive.
    virtual void on_unresponsive(node_id node, time_point now) = 0;
    /// Called after a group of related callbacks, such as those for the frames of one read.
    virtual void on_batch_end() = 0;

    /// See `peer_manager::count_equal_peers`. Also returns 1 if `node` has an open stream. Must be cheap.
    virtual std::size_t count_equal_peers(node_id node) const = 0;

    // After the pool replaces a connection, it keeps the old one open until the attempts on it have
    // completed.

    /// Returns the attempts that are in flight on `node`, including open streams.
    virtual std::vector<attempt_id> attempts_on(node_id node) const = 0;
    virtual bool is_in_flight(attempt_id attempt, node_id node) const = 0;
    /// The pool has switched to a new connection to `node`. `attempts` remain on the old connection, which
    /// can stay open for at most `time_left`.
    virtual void on_connection_replaced(node_id node, const std::set<attempt_id>& attempts,
                                        duration time_left, time_point now) = 0;
    /// The replaced connection that carries `attempts` is still silent, although the new one works. Must not
    /// call the pool.
    virtual void on_attempts_stranded(node_id node, const std::set<attempt_id>& attempts, time_point now) = 0;
    /// An old, replaced connection has closed and `attempts` were lost with it, although the current
    /// connection to `node` is still open. `attempts` may include some that have already completed.
    virtual void on_attempts_lost(node_id node, const std::set<attempt_id>& attempts,
                                  const std::string& reason, time_point now) = 0;
  };

  /// All arguments must outlive the pool.
  peer_connections(const runtime::node_context& context, net::event_loop& loop, listener& event_listener)
      : context_(context), loop_(loop), listener_(event_listener) {}
  peer_connections(const peer_connections&) = delete;
  peer_connections& operator=(const peer_connections&) = delete;

  /// Applies a membership update for another node. Closes the connection if the node has changed its address,
  /// or has left the cluster without draining first.
  void update_node(const node_change& change, time_point now);
  struct node_label {
    std::string name;
    std::string address;
  };
  /// Returns the node's name and address for display. The name of an unknown node is its id in hexadecimal.
  node_label label_of(node_id node) const;

  /// Connects to `node` and reports the result through `on_connection_up` or `on_connection_down`. If a
  /// connection is already established, `on_connection_up` is called immediately.
  void dial(node_id node, time_point now);
  void disconnect(node_id node, const std::string& reason);
  /// Sends a ping if the connection is established. It does not start the keepalive timeout.
  void ping(node_id node, time_point now);
  struct established_connection {
    net::connection* connection;
    wire::feature_set features;      // negotiated in the handshake
    std::uint64_t max_message_size;  // the peer's limit in bytes
  };
  /// Returns the current connection to `node`, or nullopt if its handshake has not completed.
  /// Pass `attempt` if it is about to be sent on that connection.
  std::optional<established_connection> find(node_id node, attempt_id attempt = {});
  /// Returns the connection that carries `attempt`, which may be an old connection that is draining. Returns
  /// null if there is no established connection to `node`.
  net::connection* connection_for(node_id node, attempt_id attempt);

  /// Runs the periodic checks: connect timeouts, keepalives, credential expiry and connection replacement.
  /// Must be called at `next_check()`.
  void check(time_point now);
  time_point next_check() const { return next_check_; }
  /// Sets a callback that each `check` invokes with the peers that have sent data since the previous check.
  void set_liveness_callback(std::function<void(std::vector<identity>)> on_peers_alive) {
    on_peers_alive_ = std::move(on_peers_alive);
  }

  void close_all(const std::string& reason);
  void collect_stats(std::vector<runtime::connection_stats>& connection_list,
                     runtime::counters& counters) const;

 private:
  /// The keepalive state of one connection.
  struct liveness {
    net::keep_alive keepalive{{}, {}};
    std::uint64_t received_bytes = 0;  // the connection's total at the previous keepalive check
    std::uint64_t sent_bytes = 0;

    /// Resets the keepalive timer if the connection's byte counters show progress, and returns true if bytes
    /// arrived since the previous check. If this process was paused for `local_pause`, extends the timer and
    /// returns false.
    bool update(const net::connection& connection, duration local_pause, time_point now);
  };
  /// A connection that was replaced. It stays open until its attempts complete or its credentials expire.
  struct draining_connection {
    std::unique_ptr<net::connection> connection;
    liveness health;
    std::set<attempt_id> attempts;   // completed attempts are removed lazily
    time_point stranded_at = never;  // when to call `on_attempts_stranded` if the connection is still silent
  };
  /// Connections to close at the end of `check`, each with its reason.
  using close_list = std::vector<std::pair<net::connection*, const char*>>;

  struct peer {
    node_id id;
    endpoint address;
    node_view view;
    std::unique_ptr<net::connection> connection;
    bool is_established = false;
    identity instance;           // the process instance that completed the handshake
    wire::feature_set features;  // negotiated in the handshake
    std::uint64_t max_message_size = 0;
    time_point dial_deadline = never;
    liveness health;
    link_renewal renewal;
    // The new connection that is being dialed to replace `connection`, or null.
    std::unique_ptr<net::connection> replacement;
    std::vector<draining_connection> draining;
  };

  void on_open(net::connection& connection) override;
  void on_frames(net::connection& connection, std::vector<wire::frame>& frames) override;
  void on_partial_input(net::connection& connection, std::size_t bytes) override;
  void on_closed(net::connection& connection, const std::string& reason) override;
  void on_congestion(net::connection& connection, congestion state) override;

  // If one of the following functions returns an error, the connection must be closed.
  result<void> read_frame(peer& remote, wire::frame&& frame, time_point now);
  void complete_handshake(peer& remote, const wire::message& message, time_point now);
  /// Parses and validates the peer's handshake response. Returns it together with the negotiated features.
  result<std::pair<wire::welcome, wire::feature_set>> validate_welcome(const peer& remote,
                                                                       const net::connection& connection,
                                                                       const wire::message& message) const;
  void on_go_away(peer& remote, wire::go_away notice, time_point now);
  result<void> open_connection(peer& remote, std::unique_ptr<net::connection>& slot, time_point now);
  result<void> switch_to_replacement(peer& remote, wire::frame welcome, time_point now);
  void check_replacement(peer& remote, time_point now, close_list& to_close);
  void check_draining(peer& remote, duration local_pause, time_point now, close_list& to_close);
  /// Handles the closing of a replacement or draining connection, rather than the peer's current one.
  void on_secondary_closed(peer& remote, const net::connection& connection, const std::string& reason,
                           time_point now);
  void check_keepalive(peer& remote, time_point now, close_list& to_close);

  const runtime::node_context& context_;
  net::event_loop& loop_;
  listener& listener_;
  /// Jitters pings and renewals, so that connections that were opened together are not all due at once.
  random_source random_{context_.seed_for(loop_)};
  std::unordered_map<node_id, peer> peers_;
  /// The peers that have had a connection since the last `check`. It visits only these, so that its cost does
  /// not grow with the cluster.
  std::set<node_id> dialed_peers_;
  std::function<void(std::vector<identity>)> on_peers_alive_;
  time_point next_check_ = never;
  std::uint64_t malformed_frames_ = 0;
  std::uint64_t keepalive_timeouts_ = 0;
  std::uint64_t expired_connections_ = 0;
};

}  // namespace troupe::router
