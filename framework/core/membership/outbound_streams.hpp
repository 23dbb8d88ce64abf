// The membership connections that this node dials: push-pull syncs (anti-entropy), TCP pings and
// subscriptions to the member list. inbound_streams.hpp is the accepting side.
//
// The two sides take turns sending messages. Each message is encrypted and carried in an `Item` frame
// (idl/troupe/call.capnp).
//
// All resources are bounded. The timeouts are 3 s for the handshake, 10 s for a sync, 1 s for a ping and 3 s
// for each message of a subscription. At most 16 pings and 80 syncs are in flight, and at most 8 of those
// syncs are past the handshake.
//
// Not thread-safe: only the gossip actor uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <troupe/time.hpp>

#include "membership/encryption/gossip_encryption.hpp"
#include "membership/swim/swim.hpp"
#include "net/connection.hpp"
#include "runtime/node_context.hpp"
#include "wire/frame.hpp"
#include "wire/message.hpp"

namespace troupe::membership {

class outbound_streams final : public net::connection::owner {
 public:
  /// Receives the results that concern more than the SWIM state machine.
  class delegate {
   public:
    virtual ~delegate() = default;
    /// Reports that a sync with `peer` has succeeded, or has failed for another reason than a slow or busy
    /// peer. `has_peer_joined` is true if it has succeeded, and the peer had joined a cluster.
    virtual void on_sync_settled(const endpoint& peer, bool has_peer_joined) = 0;
    /// Reports why a full state exchange (sync) that this node started with `peer` failed. `reason` is
    /// `unavailable` if the peer did not respond, or else the error with which the peer rejected this node.
    virtual void on_sync_failed(const endpoint& peer, const error& reason) = 0;
    /// Precedes `on_sync_failed` or `on_subscription_ended` if the peer seems to reject this node's
    /// credentials.
    virtual void on_rejected(const endpoint& peer, const error& reason) = 0;
    /// Called when an outbound handshake completes, with the cluster name that the peer reported.
    virtual void on_handshake(const std::string& cluster) = 0;
    /// Called with the outcome of `start_ping`.
    virtual void on_ping_result(identity peer, bool is_acked) = 0;
    /// Called with the outcome of `start_address_check`.
    virtual void on_address_checked(identity peer, bool is_acked) = 0;
    /// Replaces `on_address_checked` if the peer was reached, but could not decrypt the ping.
    virtual void on_key_missing(identity peer) = 0;
    /// Called with each `list` or `changes` message of the subscription to `peer`.
    virtual void on_member_list(const endpoint& peer, const sync_message& message) = 0;
    /// Reports that the subscription to `peer` has failed or ended. `reason` is as in `on_sync_failed`.
    virtual void on_subscription_ended(const endpoint& peer, const error& reason) = 0;
    /// Called after a batch of the callbacks above, so that the delegate can perform the actions they queued.
    virtual void flush_actions() = 0;
  };

  /// All arguments must outlive this object. `cluster` is the hash of the cluster name. It is held by
  /// reference because a client that starts without the name learns it later, from a handshake.
  outbound_streams(const runtime::node_context& shared, swim& protocol, actions& out,
                   security::gossip_encryption& encryption, const std::uint64_t& cluster, delegate& handler);

  void start_sync(endpoint address);
  void start_ping(identity target, endpoint address);
  /// Pings a joining node. Unlike `start_ping`, it waits for 5 s and tries all keys, because a false failure
  /// would keep the node out. The caller limits the number of checks.
  void start_address_check(identity target, endpoint address) {
    dial(purpose::address_check, address, target);
  }
  /// Closes the subscriptions that are not in `addresses`, and opens one that is missing. Returns true if
  /// none was missing. Otherwise call it again with the current addresses, because a dial can fail at once.
  bool set_subscriptions(const std::set<endpoint>& addresses);

  /// Closes the streams that have timed out.
  void tick(time_point now) { close_expired(now, "timed out"); }
  time_point next_deadline() const;
  /// Closes all outbound connections and prevents new ones.
  void close_all(const std::string& reason);

  struct failure_counts {
    std::uint64_t syncs = 0, pings = 0, malformed_messages = 0;
  };
  const failure_counts& failures() const { return failures_; }

 private:
  enum class purpose : std::uint8_t { sync, ping, address_check, subscription };
  struct outbound_stream {
    purpose kind = purpose::sync;
    std::unique_ptr<net::connection> connection;
    endpoint address;
    identity ping_target;
    time_point deadline{};
    bool is_established = false;
    bool has_responded = false;  // The peer has sent a message after the handshake.
    bool succeeded = false;  // For a subscription: this node has closed it, because it is no longer needed.
    bool is_busy = false;    // This node or the peer declined the sync, which is not a fault of the peer.
    bool is_slow = false;    // The stream has timed out, although a process listens at the address.
    std::optional<error> rejection;  // Set if the handshake failed or a message from the peer was invalid.
    security::gossip_encryption::stream_state encryption;
    std::optional<sync_session> session;
  };

  void on_open(net::connection& connection) override;
  void on_frames(net::connection& connection, std::vector<wire::frame>& frames) override;
  void on_closed(net::connection& connection, const std::string& reason) override;
  void on_congestion(net::connection&, congestion) override {}

  void close_expired(time_point now, const std::string& reason);
  std::size_t count(purpose kind) const;
  void dial(purpose kind, endpoint address, identity ping_target = {});
  void report_ping(const outbound_stream& stream, bool is_acked);
  void report_failure(const outbound_stream& stream, const error& reason);
  /// Handles one frame on an outbound stream. Returns an error if the connection must be closed.
  result<void> read_frame(outbound_stream& stream, wire::frame frame);
  void read_welcome(outbound_stream& stream, const wire::message& response);
  void handle_message(outbound_stream& stream, std::span<const std::byte> bytes);
  void continue_sync(outbound_stream& stream, const sync_message& message);
  void request_members(outbound_stream& stream);
  /// Encrypts `message` and sends it on `stream`. Returns false if the connection was closed, in which case
  /// `stream` has been destroyed.
  bool send(outbound_stream& stream, const sync_message& message);

  const runtime::node_context& shared_;
  swim& swim_;
  actions& actions_;
  security::gossip_encryption& encryption_;
  const std::uint64_t& cluster_hash_;
  delegate& delegate_;
  net::event_loop& loop_;
  std::map<std::uint64_t, outbound_stream> outbound_;
  bool is_closed_ = false;
  std::uint64_t last_stream_id_ = 0;
  failure_counts failures_;
};

}  // namespace troupe::membership
