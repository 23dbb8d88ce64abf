// The protocol of the plain TCP client and server that the echo benchmark uses for comparison. Requests and
// responses are fixed-size blocks of bytes without any framing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace bench {

/// The sizes of all later requests and responses. The client sends this struct first, in host byte order.
struct tcp_message_sizes {
  std::uint64_t request_bytes = 0;
  std::uint64_t response_bytes = 0;
};

/// Returns a scratch buffer. The content of messages is ignored, so all reads and writes reuse one buffer.
inline std::vector<char> make_tcp_buffer() { return std::vector<char>(256 << 10); }

}  // namespace bench
