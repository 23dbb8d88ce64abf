// What TCP alone carries: bodies without names, the same number of bytes again and again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace bench {

/// First on a connection, in the machine's own order.
struct tcp_plan {
  std::uint64_t sent = 0;      // bytes of a request
  std::uint64_t answered = 0;  // of its answer
};

/// What is read is of no interest: all of it goes to the same place.
inline std::vector<char> tcp_buffer() { return std::vector<char>(256 << 10); }

}  // namespace bench
