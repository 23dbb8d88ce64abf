// The messages of the membership protocol (SWIM) and the member data that they carry, as plain values. The
// gossip codec converts them to and from the wire format in idl/troupe/gossip.capnp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <troupe/detail/method_set.hpp>
#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/member.hpp>

namespace troupe::membership {

/// If two updates are about the same run of a process (epoch) and have the same SWIM incarnation number, the
/// one with the higher state wins. `left` is final for that run. Only the member itself can refute `suspect`
/// or `dead`.
using state = member_state;
using mode = member_mode;

/// One service that a node hosts.
struct service_entry {
  std::string name;                // 1 to 128 bytes, such as "shop.Cart"
  std::uint64_t interface_id = 0;  // the Cap'n Proto id of the interface
  std::uint32_t weight = 100;      // relative weight for load balancing; 1 to 10,000
  method_set methods;
  bool stuck = false;  // true if the service has work but makes no progress
  ready_state readiness = ready_state::ready;
  std::uint64_t schema_digest = 0;
  std::string access_rules{}, config{};  // opaque to membership; see `Service` in gossip.capnp
  std::uint64_t serving_since = 0;
  friend bool operator==(const service_entry&, const service_entry&) = default;
};

/// The services that a node hosts, and its zone. Only the node itself changes this record. Within one run of
/// the node's process, a record with a higher `version` completely replaces one with a lower. The encoded
/// size must not exceed `options::max_registration_bytes`.
struct registration {
  std::uint64_t version = 0;
  std::string zone;  // at most 64 bytes; empty if unknown
  std::vector<service_entry> services;
  std::string version_label{};  // the application's version; at most 64 bytes; empty if it has none
  friend bool operator==(const registration&, const registration&) = default;
};

/// Rarely changing data that a node publishes about itself. Instances are immutable, so that updates and
/// member lists can share them.
struct attributes {
  std::string name;  // 1 to 64 bytes, unique in the cluster
  endpoint address;
  friend bool operator==(const attributes&, const attributes&) = default;
};
std::shared_ptr<const attributes> make_attributes(std::string name, endpoint address);

/// The state of one member, as sent in gossip packets and full state exchanges. Only the member itself sets
/// `mode` and `attributes`, so they are identical in all updates with the same epoch (process
/// start time) and incarnation number.
struct update {
  identity subject;
  std::uint64_t incarnation = 0;
  membership::state state = membership::state::alive;
  membership::mode mode = membership::mode::joining;
  std::uint8_t reporter_health = 0;  // how unhealthy `reporter` considers itself; 0 is healthy
  node_id reporter;  // The member that reported `subject` as suspect or dead, or 0 if `state` is neither.
  std::shared_ptr<const membership::attributes> attributes;
  std::uint64_t registration_version = 0;
  /// The member's services and zone. Null if the receiver probably has `registration_version` already, or if
  /// the data is too large for a packet.
  std::shared_ptr<const membership::registration> registration;

  /// Compares `attributes` and `registration` by value.
  friend bool operator==(const update& lhs, const update& rhs);
};

/// How an update arrived: in a UDP `packet`, or on the TCP `stream` of a full state exchange with a peer
/// (sync). A sync may carry stale state, so a death received that way is first treated as a suspicion.
enum class channel : std::uint8_t { packet, stream };

enum class propagation_mode : std::uint8_t { rebroadcast, local_only };

/// The origin of an update, and whether it should be rebroadcast.
struct update_source {
  channel transport = channel::packet;
  propagation_mode propagation = propagation_mode::rebroadcast;
  identity sender;
  endpoint sender_address;
};

enum class packet_kind : std::uint8_t { ping = 0, ping_request = 1, ack = 2, nack = 3, gossip = 4 };

/// One UDP packet. Unused fields are zero.
struct packet {
  packet_kind kind = packet_kind::gossip;
  identity from;
  endpoint from_address;        // the sender's listening address; the UDP source address may differ
  std::uint64_t sequence = 0;   // matches an ack or a nack to its ping or ping request
  identity target;              // the member being probed
  endpoint target_address;      // in a ping request, the address of `target`
  std::uint64_t digest = 0;     // in a ping or an ack, a hash of the sender's live members and value
  std::vector<update> updates;  // piggybacked updates
  identity receiver;            // not transmitted, but encryption binds the packet to this receiver
};

/// Limits on the values in a message. The codec rejects messages that exceed them.
inline constexpr std::size_t max_services = 1024;
inline constexpr std::uint32_t max_weight = 10'000;

/// An upper bound on the encoded size of a packet without its updates, in bytes. The `size_bound` functions
/// below return an upper bound for a whole value; for a packet, that is this constant plus the bounds of its
/// updates.
inline constexpr std::size_t packet_overhead_bytes = 128;
std::size_t size_bound(const registration& value);
std::size_t size_bound(const update& value);
std::size_t size_bound(const packet& value);

/// Returns true if all fields are valid and within their limits, such as `max_services`.
bool is_within_limits(const registration& value);
bool is_within_limits(const attributes& value);

}  // namespace troupe::membership
