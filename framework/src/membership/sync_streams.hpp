// The TCP transport for push-pull syncs (anti-entropy) and TCP fallback pings. It manages the connections
// that this node dials, and the syncs on connections that the node's server has accepted. The `delegate`
// implements the protocol itself.
//
// The two sides take turns sending messages. Each message is encrypted and carried in an `Item` frame
// (idl/troupe/call.capnp).
//
// All resources are bounded. The timeouts are 3 s for the handshake, 10 s for a sync and 1 s for a ping. At
// most 8 outbound syncs, 16 outbound pings and 1,024 inbound syncs are in flight at a time.
//
// Not thread-safe: only the gossip actor uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/principal.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/wire/frame.hpp>

#include "membership/swim/sync.hpp"
#include "net/connection.hpp"
#include "runtime/node_context.hpp"
#include "security/gossip_encryption.hpp"

namespace troupe::membership {

class sync_streams final : public net::connection::owner {
 public:
  /// Implements the protocol logic of a member list exchange (sync); see membership/swim/sync.hpp. It is
  /// backed by the SWIM state machine or, in a client that only watches the cluster, by an `observer_view`.
  class delegate {
   public:
    virtual ~delegate() = default;
    virtual membership::sync_session begin_sync(endpoint peer, membership::sync_message& opening) = 0;
    /// Starts a member list exchange (sync) that a peer has requested. Returns an error, which is sent to the
    /// peer, if this node does not accept such requests.
    virtual result<membership::sync_session> serve_sync() = 0;
    virtual result<std::optional<membership::sync_message>> receive_sync(
        membership::sync_session& session, const membership::sync_message& message) = 0;
    virtual void end_sync(membership::sync_session& session) = 0;
    /// Called if a state exchange (sync) that this node requested never started, because the connection or
    /// its handshake failed.
    virtual void on_sync_not_started() = 0;
    /// Reports why a full state exchange (sync) that this node started with `peer` failed. `reason` is
    /// `unavailable` if the peer did not respond, or else the error with which the peer rejected this node.
    virtual void on_sync_failed(const endpoint& peer, const error& reason) = 0;
    /// Called when an outbound handshake completes, with the cluster name that the peer reported.
    virtual void on_handshake(const std::string& cluster) = 0;
    virtual membership::sync_message make_ping(identity peer) = 0;
    enum class ping_result : bool { failed, acked };
    /// Called with the outcome of `start_ping`.
    virtual void on_ping_result(identity peer, ping_result outcome) = 0;
    /// Called after a batch of the callbacks above, so that the delegate can perform the actions they queued.
    virtual void flush_actions() = 0;
  };

  /// All arguments must outlive this object. `cluster` is the hash of the cluster name. It is held by
  /// reference because a client that starts without the name learns it later, from a handshake.
  sync_streams(const runtime::node_context& shared, security::gossip_encryption& encryption,
               const std::uint64_t& cluster, delegate& handler);

  void start_sync(endpoint address);
  void start_ping(identity target, endpoint address);

  /// Responds on an inbound connection. Sends `message` if it is not empty, then closes the connection if
  /// `close_reason` is not empty.
  using responder = std::function<void(std::vector<std::byte> message, std::string close_reason)>;
  /// Handles a message on the inbound connection `stream_id`. `peer` is the identity in the sender's
  /// certificate, if it has one.
  void on_inbound_message(std::uint64_t stream_id, const std::optional<principal>& peer,
                          std::span<const std::byte> message, const responder& respond);
  void on_inbound_closed(std::uint64_t stream_id);

  /// Aborts the state exchanges (syncs) and TCP pings that have timed out.
  void tick(time_point now);
  time_point next_deadline() const;
  /// Closes all outbound connections and prevents new ones.
  void close_all(const std::string& reason);

  void append_counters(event_counts& counts) const;

 private:
  struct outbound_stream {
    std::unique_ptr<net::connection> connection;
    endpoint address;
    identity ping_target;  // Unset if this is a state exchange rather than a ping.
    time_point deadline{};
    bool is_established = false;
    bool succeeded = false;
    bool is_peer_busy = false;  // The peer declined because it is serving too many member list exchanges.
    std::optional<error> rejection;  // Set if the handshake failed or a message from the peer was invalid.
    security::gossip_encryption::stream_state encryption;
    std::optional<membership::sync_session> session;
  };
  struct inbound_stream {
    time_point deadline{};
    security::gossip_encryption::stream_state encryption;
    std::optional<membership::sync_session> session;
  };

  void on_open(net::connection& connection) override;
  void on_frames(net::connection& connection, std::vector<wire::frame>& frames) override;
  void on_closed(net::connection& connection, const std::string& reason) override;
  void on_congestion(net::connection&, congestion) override {}

  void dial(endpoint address, identity ping_target, duration timeout);
  /// Handles one frame on an outbound stream. Returns an error if the connection must be closed.
  result<void> read_frame(outbound_stream& stream, wire::frame frame);
  void read_welcome(outbound_stream& stream, const wire::message& response);
  void handle_message(outbound_stream& stream, std::span<const std::byte> bytes);
  /// Encrypts `message` and sends it on `stream`. Returns false if the connection was closed, in which case
  /// `stream` has been destroyed.
  bool send(outbound_stream& stream, const membership::sync_message& message);
  /// Decrypts and parses one message of a full state exchange (sync). If the sender used a retired key, this
  /// fails and stores the current keyring in `final_message`, which the caller must send before closing the
  /// connection.
  result<membership::sync_message> decode_message(security::gossip_encryption::stream_state& encryption,
                                                  std::span<const std::byte> bytes,
                                                  std::vector<std::byte>& final_message);
  void end_inbound(inbound_stream& stream);

  const runtime::node_context& shared_;
  security::gossip_encryption& encryption_;
  const std::uint64_t& cluster_hash_;
  delegate& delegate_;
  net::event_loop& loop_;
  std::map<std::uint64_t, outbound_stream> outbound_;
  std::size_t pings_in_flight_ = 0;  // The number of entries in `outbound_` that are pings.
  bool is_closed_ = false;
  std::uint64_t last_stream_id_ = 0;
  std::map<std::uint64_t, inbound_stream> inbound_;
  struct {
    std::uint64_t failed_syncs = 0, failed_pings = 0, malformed_messages = 0, rejected = 0;
  } counters_;
};

}  // namespace troupe::membership
