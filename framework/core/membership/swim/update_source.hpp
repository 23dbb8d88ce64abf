// The origin of a membership update: its sender, its transport, and whether it should be rebroadcast.
#pragma once

#include <cstdint>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>

namespace troupe::membership {

/// How an update arrived: in a UDP `packet`, or on the TCP `stream` of a full state exchange with a peer
/// (sync). A sync may carry stale state, so a death received that way is first treated as a suspicion.
enum class channel : std::uint8_t { packet, stream };

enum class propagation_mode : std::uint8_t { rebroadcast, local_only };

struct update_source {
  channel transport = channel::packet;
  propagation_mode propagation = propagation_mode::rebroadcast;
  identity sender;
  endpoint sender_address;
};

}  // namespace troupe::membership
