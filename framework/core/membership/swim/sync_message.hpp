// The messages that membership sends over TCP, as plain values. With them, two nodes reconcile their member
// lists (sync.hpp) and replicated values (value_exchange.hpp), or a subscriber reads both (member_feed.hpp).
// The gossip codec converts the messages to and from the wire format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>

#include "membership/swim/message.hpp"
#include "membership/swim/replicated_value.hpp"
#include "membership/swim/view_digest.hpp"

namespace troupe::membership {

enum class sync_kind : std::uint8_t {
  open,  // the initiator's first message
  turn,  // any later message; the two sides send alternately
  busy,  // the responder is too busy; the initiator should try one of `alternatives`
  ping,  // a ping over TCP; sent as the first message, in place of `open`
  pong,
  subscribe,    // requests the next message of a subscription; it has no other fields
  list,         // the start of the full member list, in response to `subscribe`
  changes,      // any later response to `subscribe`
  unreachable,  // the responder cannot connect to the address with which the initiator wants to join
  value,        // a message of the value exchange, which comes between `open` and the first `turn`
};

/// The part of a `sync_message` that carries the replicated value. A subscription uses only `entries`.
struct value_message {
  /// Either empty, or the checksum of each bucket. An entry is in the bucket given by its hash modulo
  /// `value_bucket_count`, and a checksum is the sum of those hashes.
  std::vector<std::uint64_t> sums;
  std::uint64_t buckets = 0;          // a bit for each bucket that `hashes` covers
  std::vector<std::uint64_t> hashes;  // of all the sender's entries in `buckets`
  std::vector<std::string> entries;

  bool empty() const { return *this == value_message{}; }
  friend bool operator==(const value_message&, const value_message&) = default;
};
inline constexpr std::size_t value_bucket_count = 64;

/// One message of a full state exchange (sync) or a subscription. Unused fields are empty or zero. The
/// message's encoded size, as estimated by `size_bound`, is at most `max_sync_message_bytes`.
struct sync_message {
  sync_kind kind = sync_kind::turn;
  identity from;    // empty in a subscription
  identity target;  // In a `ping` message, the process that must respond.
  /// In an `open` message, log2 of the number of buckets into which members are hashed to compare the member
  /// lists.
  std::uint8_t log2_buckets = 0;
  /// In an `open` message, the size of the sender's member list. In `list`, `changes` and a responder's
  /// `turn`, the number of live members, or 0 if the sender's list may be incomplete.
  std::uint32_t member_count = 0;
  std::uint64_t digest = 0;        // in an `open` message, the hash of the initiator's whole member list
  std::uint64_t value_digest = 0;  // in an `open` message, the initiator's `replicated_value::digest`

  /// The checksum of the members in one range of hash buckets, which lets two nodes find where their member
  /// lists differ. The buckets are divided into 2^`sums_level` equal ranges. The `open` message has a
  /// checksum for every range. The responder's first reply splits the ranges that differ into smaller ones.
  struct range_sum {
    std::uint16_t range = 0;
    std::uint64_t sum = 0;
    friend bool operator==(const range_sum&, const range_sum&) = default;
  };
  std::uint8_t sums_level = 0;
  std::vector<range_sum> sums;

  /// `digests` holds one summary per member, and `covered` shows where that list is complete. Members are
  /// hashed into buckets, which are divided into 2^`covered_level` equal ranges. For each range in `covered`,
  /// `digests` lists every member that the sender knows. It may also list members of other ranges.
  std::uint8_t covered_level = 0;
  std::vector<std::uint16_t> covered;
  std::vector<sync_digest> digests;

  /// Asks the peer to send its update about `node`. `version` is the version of that member's registration
  /// (service list) that the requester already has.
  struct want {
    node_id node;
    std::uint64_t version = 0;
    friend bool operator==(const want&, const want&) = default;
  };
  std::vector<want> wants;
  std::vector<update> updates;
  /// The ID, version and state of each dead or left member for which the receiver needs no full update.
  std::vector<sync_digest> tombstones;
  std::vector<endpoint> alternatives;  // if the sender replies `busy`: other members to ask instead
  value_message value;
  bool more = false;  // true if the sender has entries that did not fit in this message

  friend bool operator==(const sync_message&, const sync_message&) = default;
};

/// Encoded sizes, in bytes, of the parts of a state exchange (sync) message; see idl/troupe/gossip.capnp.
/// They are exact for structs and rounded up for lists. `sync_message_overhead_bytes` covers framing, 9 data
/// words, 9 pointers, list tags and padding.
inline constexpr std::size_t sync_message_overhead_bytes = 216;
inline constexpr std::size_t sync_digest_bytes = 40;
inline constexpr std::size_t sync_want_bytes = 16;
inline constexpr std::size_t sync_sum_bytes = 10;
inline constexpr std::size_t sync_range_bytes = 2;
inline constexpr std::size_t sync_address_bytes = 24;
inline constexpr std::size_t sync_value_bytes = 40;  // a `value_message` without its list entries
inline constexpr std::size_t sync_entry_bytes = 16;  // the pointer and the padding of an entry
/// Returns an upper bound on the encoded size, in bytes.
inline std::size_t size_bound(const sync_message& message) {
  std::size_t bytes = sync_message_overhead_bytes + message.sums.size() * sync_sum_bytes +
                      message.covered.size() * sync_range_bytes +
                      (message.digests.size() + message.tombstones.size()) * sync_digest_bytes +
                      message.wants.size() * sync_want_bytes +
                      message.alternatives.size() * sync_address_bytes;
  for (const auto& member_update : message.updates) bytes += size_bound(member_update);
  const auto& value = message.value;
  if (value.empty()) return bytes;
  bytes += sync_value_bytes + (value.sums.size() + value.hashes.size()) * sizeof(std::uint64_t);
  for (const auto& entry : value.entries) bytes += sync_entry_bytes + entry.size();
  return bytes;
}

inline constexpr std::size_t max_sync_message_bytes = 256 << 10;
inline constexpr std::size_t max_sync_alternatives = 8;
/// The limit for the entries in one message. It leaves space for the hashes of a full value.
inline constexpr std::size_t max_value_page_bytes = max_sync_message_bytes - sync_message_overhead_bytes -
                                                    sync_value_bytes -
                                                    replicated_value::max_entries * sizeof(std::uint64_t);

}  // namespace troupe::membership
