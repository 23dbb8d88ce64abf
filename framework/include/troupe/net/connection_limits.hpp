// What a peer may cost; each option is told in `list`.
#pragma once

#include <chrono>
#include <cstddef>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/wire/frame.hpp>

namespace troupe::net {

struct connection_limits {
  wire::frame_limits frames;
  /// So a key or a certificate that does not count any more opens nothing for longer.
  duration max_connection_age = std::chrono::hours(12);
  /// See unix_socket.hpp.
  bool unix_sockets = true;

  // Internal: the members below are not options. They exist for tests and the simulator.

  /// `send` refuses frames when this many bytes are queued on a link, until the queue drops to
  /// `low_watermark`.
  std::size_t high_watermark = 4u << 20;
  std::size_t low_watermark = 1u << 20;
  /// When this many bytes of chunked responses and streams are queued on a link, the node stops reading from
  /// it until half of them are sent. It does not apply to callers, which hold their own requests.
  std::size_t chunked_high_watermark = 64u << 20;

  static option_list<connection_limits> list();
  /// Errors: invalid_argument, naming the option, its value and its bounds.
  result<void> validate() const;
};

}  // namespace troupe::net
