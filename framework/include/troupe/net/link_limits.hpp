// What a peer may cost; each option is told in `list`.
#pragma once

#include <chrono>
#include <cstddef>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/wire/frame.hpp>

namespace troupe::net {

struct link_limits {
  wire::frame_limits frames;
  /// From here on `send` refuses: a slow peer costs this much.
  std::size_t high_water = 4u << 20;
  std::size_t low_water = 1u << 20;
  /// Of long answers, which leave in chunks, and of streams. What a caller sends so it holds itself, as long
  /// as its calls last.
  std::size_t long_high_water = 64u << 20;
  /// So a key or a certificate that does not count any more opens nothing for longer.
  duration age_max = std::chrono::hours(12);
  /// See unix_socket.hpp.
  bool nearby = true;

  static option_list<link_limits> list();
  /// Errors: invalid_argument, naming the option, its value and its bounds.
  result<void> validate() const;
};

}  // namespace troupe::net
