// Serialization of gossip packets and push-pull sync messages. idl/troupe/gossip.capnp specifies the format.
//
// The input is untrusted, because any host that can reach the port can send it. Decoding never throws, never
// reads past the input, and allocates memory in proportion to the input size. It returns either a value that
// satisfies all protocol limits or an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "membership/swim/message.hpp"
#include "membership/swim/sync.hpp"

namespace troupe::membership {

/// Hashes a cluster name. Every message carries this hash, so that clusters on the same network do not merge.
std::uint64_t cluster_hash(std::string_view cluster);

/// Serializes a message. An encoded packet is no larger than `packet_overhead_bytes` plus the `size_bound` of
/// each update. An encoded sync message is no larger than its own `size_bound`.
std::vector<std::byte> encode(const packet& source, std::uint64_t cluster);
std::vector<std::byte> encode(const sync_message& source, std::uint64_t cluster);

/// Parses and validates a message. `cluster` is the `cluster_hash` of the local cluster. Errors:
/// - permission_denied if the message belongs to another cluster;
/// - unimplemented if it uses another protocol version;
/// - resource_exhausted if a packet exceeds 64 KiB, or a sync message exceeds its maximum size;
/// - invalid_argument if the message is malformed or a field is out of bounds.
result<packet> decode_packet(std::span<const std::byte> bytes, std::uint64_t cluster);
result<sync_message> decode_sync(std::span<const std::byte> bytes, std::uint64_t cluster);

}  // namespace troupe::membership
