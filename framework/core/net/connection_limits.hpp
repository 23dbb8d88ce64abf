// Limits and settings for the connections between nodes.
#pragma once

#include <cstddef>

#include <troupe/options/network.hpp>

#include "wire/frame.hpp"

namespace troupe::net {

/// The limits on a connection's queued output. Only tests change them.
struct watermarks {
  /// A connection becomes congested, and rejects new requests, when more than this many bytes are queued on
  /// it. It recovers when the queue drops to `low_watermark` bytes.
  std::size_t high_watermark = 4u << 20;
  std::size_t low_watermark = 1u << 20;
  /// If more than this many bytes of chunked responses and streams are queued on an accepted connection, the
  /// node stops reading from it until the queue drops to half of this limit. The limit does not apply to
  /// outgoing connections, whose queued requests the callers keep in memory anyway.
  std::size_t chunked_high_watermark = 64u << 20;
};

/// `connection_options` describes the members.
struct connection_limits : watermarks {
  wire::frame_limits frames;
  bool unix_sockets = connection_options{}.unix_sockets;
};

}  // namespace troupe::net
