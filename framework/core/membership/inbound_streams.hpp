// The membership traffic on connections that this node's server has accepted: push-pull syncs, TCP pings and
// subscriptions. This class decrypts each message, decides whether its sender may send it, and passes it to
// the SWIM state machine or the member feed.
//
// A peer with a client or operator certificate may only subscribe. A peer with a node certificate may also
// sync, under its own id. A peer without a certificate has the cluster key, and is trusted like a member.
//
// The sync of a joining node waits until this node has dialed it back. At most 64 syncs wait at a time.
//
// At most 1,024 syncs are in flight, for at most 10 s each. Subscriptions do not count toward that limit.
// They need a fixed amount of memory, and the server's limits on connections bound their number.
//
// This class does no I/O and is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <troupe/principal.hpp>
#include <troupe/time.hpp>

#include "membership/encryption/gossip_encryption.hpp"
#include "membership/swim/member_feed.hpp"
#include "membership/swim/swim.hpp"

namespace troupe::membership {

class inbound_streams {
 public:
  /// `protocol` and `encryption` must outlive this object. `cluster` is the hash of the cluster name.
  inbound_streams(swim& protocol, security::gossip_encryption& encryption, std::uint64_t cluster)
      : swim_(protocol), encryption_(encryption), cluster_hash_(cluster), feed_(protocol) {}

  /// Responds on a connection. Sends `message` if it is not empty, then closes the connection if
  /// `close_reason` is not empty. It must not call this object.
  using responder = std::function<void(std::vector<std::byte> message, std::string close_reason)>;
  /// Handles a message on the connection `stream_id`. `peer` is the identity in the sender's certificate, if
  /// it has one. `respond` is called at most once, possibly later.
  void on_message(std::uint64_t stream_id, const std::optional<principal>& peer,
                  std::span<const std::byte> message, responder respond, time_point now, actions& out);
  void on_closed(std::uint64_t stream_id);
  /// Reports the result of a ping in `actions::address_checks`. Call it once for each.
  void on_address_checked(identity joiner, bool is_reachable, time_point now, actions& out);
  /// Replaces `on_address_checked` if `joiner` could not decrypt the ping. Its syncs get no response.
  void on_key_missing(identity joiner);

  /// Records a change of the member list for the subscribers. Call it for every event of the state machine.
  void record(event_kind kind, node_id node) { feed_.record(kind, node); }
  /// Sends the responses that are due to subscribers, and aborts the syncs that have timed out. Call it after
  /// `on_message` and `record`, and at `next_deadline()`.
  void flush(bool has_joined, time_point now);
  time_point next_deadline() const;

  /// Returns the number of streams that were closed because of an invalid or forbidden message.
  std::uint64_t malformed_count() const { return malformed_count_; }
  /// Returns the number of syncs that were rejected because too many were in flight.
  std::uint64_t rejected_count() const { return rejected_count_; }

 private:
  struct open_stream {
    security::gossip_encryption::stream_state encryption;
    responder respond;
  };
  struct open_sync {
    sync_session session;
    time_point deadline;
  };

  result<void> subscribe(std::uint64_t stream_id, const sync_message& message, time_point now);
  result<void> receive_sync(std::uint64_t stream_id, const std::optional<principal>& peer,
                            const sync_message& message, time_point now, actions& out);
  void check_address(std::uint64_t stream_id, const sync_message& opening, const actions::tcp_ping& ping,
                     time_point now, actions& out);
  void reject_as_unreachable(std::uint64_t stream_id);
  result<void> continue_sync(std::uint64_t stream_id, const sync_message& message, time_point now,
                             actions& out);
  void send(std::uint64_t stream_id, const sync_message& message);
  void close(std::uint64_t stream_id, std::string reason, std::vector<std::byte> final_message = {});

  swim& swim_;
  security::gossip_encryption& encryption_;
  std::uint64_t cluster_hash_;
  member_feed feed_;
  bool has_joined_ = false;  // as of the last `flush`
  std::map<std::uint64_t, open_stream> streams_;
  std::map<std::uint64_t, open_sync> syncs_;
  /// The first message of each sync that waits for an address check. An entry stays until the check ends,
  /// even if its connection closes, so that the limit also bounds the pings.
  std::map<std::uint64_t, sync_message> waiting_;
  std::uint64_t malformed_count_ = 0, rejected_count_ = 0;
};

}  // namespace troupe::membership
