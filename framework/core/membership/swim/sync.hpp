// Push-pull sync (anti-entropy): two nodes compare their member lists over TCP and exchange only the
// differences.
//
// Members are hashed by node id into 2^b buckets, and each bucket has a checksum: the sum of its members'
// hashes (view_digest.hpp). The nodes narrow down the differences in three steps. They compare the checksums
// of a few ranges of buckets, then those of the single buckets in the ranges that differ, then the digests
// (id, version and state) of the members in the buckets that differ. Finally they exchange the missing
// updates. The cost therefore depends on the size of the difference, not of the cluster. A node that knows
// very few members sends its digests in the first message, and receives the member list after one round trip.
//
// The two sides strictly alternate, so each holds at most one message in memory and a slow reader applies
// backpressure. A session performs no I/O, and only reads the member table.
//
//   initiator                                         responder
//   open {checksums of ranges}                   ->
//                                                <-   turn {checksums of the buckets in ranges that differ}
//   turn {digests in the buckets that differ}    ->
//                                                <-   turn {updates that the initiator lacks, requests}
//   turn {the requested updates}                 ->
//                                                <-   turn {newer updates, or nothing}
//
// If the two nodes' replicated values differ, they exchange those before the responder replies to `open`
// (value_exchange.hpp).
//
// The gossip actor and the simulator drive a sync as follows:
//
// 1. Connect to an endpoint listed in `actions::syncs`. If that fails, call `swim::sync_failed`.
// 2. The initiator calls `swim::begin_sync` and sends the opening message. The responder calls
//    `swim::serve_sync` when the first message arrives.
// 3. Each side passes every message to `swim::receive_sync` and sends the reply, if there is one. An error
//    ends the session.
// 4. When `sync_session::is_done` returns true, the initiator closes the connection.
// 5. Each side calls `swim::end_sync` exactly once, whether the sync completed, failed or timed out.
//
// A TCP ping (`actions::tcp_pings`) uses the same transport. It consists of the message from
// `swim::make_tcp_ping` and the reply from the responder's `swim::receive_sync`.
//
// Sources: Dynamo's Merkle trees (DeCandia et al., SOSP 2007, section 4.7), reduced to two levels; push-pull
// from Demers et al., "Epidemic algorithms for replicated database maintenance" (PODC 1987).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "membership/swim/member_table.hpp"
#include "membership/swim/sync_message.hpp"
#include "membership/swim/value_exchange.hpp"

namespace troupe::membership {

/// The time after which either side aborts a sync.
inline constexpr duration sync_timeout = std::chrono::seconds(10);

/// The result of `sync_session::respond`.
struct sync_outcome {
  std::optional<sync_message> reply;
  std::vector<node_id> disputed_deaths;  // members dead on this node but live on the peer
  std::vector<sync_digest> departed;     // members unknown here that the peer lists as dead or left
};

/// One side of a push-pull sync, in which two nodes compare their member lists and exchange the differences.
class sync_session {
 public:
  enum class side : std::uint8_t { initiator, responder };

  /// `max_members` bounds the number of entries that the peer may send.
  sync_session(side local_side, const member_table& table, endpoint peer_address, std::size_t max_members);

  /// Returns the initiator's first message. `value_digest` is its `replicated_value::digest`.
  sync_message open(const member_table& table, std::uint64_t value_digest);

  /// Validates a received message. Call it for every message before any other processing. Returns
  /// `failed_precondition` if the message is out of order, `invalid_argument` if it is malformed, and
  /// `resource_exhausted` if the peer has sent too many entries.
  result<void> admit(const sync_message& message);

  /// Computes the reply to the peer's `message`. REQUIRES: the caller has already merged the message's member
  /// updates and tombstones (records of members that died or left) into `table`.
  sync_outcome respond(const sync_message& message, const member_table& table);

  /// Computes the reply to a `value` message, or to an `open` whose value digest differs from that of
  /// `store`. Returns nothing if the value exchange is complete, and the caller must then handle the message
  /// from `take_opening`. REQUIRES: the caller has already merged the message's entries into `store`.
  std::optional<sync_message> respond_with_value(const sync_message& message, const replicated_value& store);
  /// Returns the `open` message whose response the value exchange has delayed.
  sync_message take_opening() { return *std::exchange(opening_, std::nullopt); }
  /// Returns the value digest in the `open` message. Once the member lists are being compared, both nodes
  /// have the entries that it covers.
  std::uint64_t value_digest() const { return value_digest_; }

  /// Returns true if this state exchange (sync) is over, so that no more messages will be sent or received.
  bool is_done() const { return done_; }
  /// Returns true if the responding node declined this state exchange, with `busy` or `unreachable`.
  bool was_rejected() const { return rejected_; }
  void finish() { done_ = true; }
  void reject() { done_ = rejected_ = true; }

  side local_side() const { return side_; }
  /// Returns the peer's address on the initiator, and an empty address on the responder.
  const endpoint& peer_address() const { return peer_address_; }
  /// Returns the peer's identity. It is empty before the peer's first message.
  const identity& peer() const { return peer_; }

  /// Whether this node gossips the updates that it learns from this sync. A node that has no peers yet learns
  /// only what the cluster already knows. Otherwise each joining node would gossip the entire member list.
  propagation_mode propagation;
  /// True while this state exchange, which a peer started, counts toward `options::max_concurrent_syncs`.
  bool admitted = false;
  std::size_t death_notices_sent = 0;

 private:
  using range_sum = sync_message::range_sum;
  enum class phase : std::uint8_t { unopened, opened, exchanging };
  struct queued_update {
    node_id node;
    update_content content;
  };

  result<void> check_sums(const sync_message& message) const;
  result<void> check_digests(const sync_message& message) const;
  result<void> count_entries(const sync_message& message);
  void compare_sums(const sync_message& message, const member_table& table);
  void compare_digests(const sync_message& message, const member_table& table, sync_outcome& outcome);
  void compare(const sync_digest& remote, const member_table& table, sync_outcome& outcome);
  void respond_to_wants(const sync_message& message, const member_table& table, sync_outcome& outcome);
  void respond_to_updates(const sync_message& message, const member_table& table);
  void queue_tombstone_if_newer(node_id node, const claim& remote_claim, const member_table& table);
  bool has_more() const;
  sync_message compose(const member_table& table);
  void compose_digests(sync_message& reply, std::size_t& available_bytes, const member_table& table);

  side side_;
  identity self_;
  endpoint peer_address_;
  std::size_t max_members_;
  identity peer_;
  phase phase_ = phase::unopened;
  bool done_ = false;
  bool rejected_ = false;
  int log2_buckets_ = 0;
  std::uint32_t peer_member_count_ = 0;

  std::uint64_t value_digest_ = 0;
  value_exchange value_exchange_;
  std::optional<sync_message> opening_;  // set on the responder during the value exchange

  // Totals received from the peer in this session.
  std::size_t digests_received_ = 0, updates_received_ = 0, wants_received_ = 0, tombstones_received_ = 0;

  // Entries that remain to be sent. Except for `sums_`, each list is consumed from the back.
  std::vector<range_sum> sums_;
  int digest_level_ = 0;
  std::vector<std::uint16_t> digest_ranges_;  // bucket ranges whose members must be listed to the peer
  std::vector<sync_message::want> wants_;
  std::vector<queued_update> updates_;
  std::vector<sync_digest> tombstones_;
};

}  // namespace troupe::membership
