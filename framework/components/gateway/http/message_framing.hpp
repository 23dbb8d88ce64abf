// Prepares an encoded response message for the wire: compression, the length prefix of gRPC, and base64.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "gateway/http/base64.hpp"
#include "http/codec/gzip.hpp"

namespace troupe::gateway {

/// A length-prefixed message starts with a byte of flags, and its size as four big-endian bytes.
inline constexpr std::size_t length_prefix_bytes = 5;
inline constexpr unsigned char compressed_flag = 0x01;

/// A response message that is ready to be written.
struct response_message {
  std::string bytes;
  bool is_compressed = false;  // with gzip
};

/// How a protocol wraps each response message. It is copyable, so that the worker pool can use it.
struct message_framing {
  bool uses_gzip = false;
  bool has_length_prefix = false;
  bool uses_base64 = false;

  response_message apply(std::string message) const {
    if (!uses_gzip || message.size() < http::min_compressed_bytes)
      return {frame(0, std::move(message)), false};
    return {frame(compressed_flag, http::gzip(message)), true};
  }
  /// Like `apply`, but never compresses. `flags` go into the length prefix.
  std::string frame(unsigned char flags, std::string payload) const {
    if (!has_length_prefix) return payload;
    std::string prefix(1, static_cast<char>(flags));
    for (int shift = 24; shift >= 0; shift -= 8) prefix += static_cast<char>(payload.size() >> shift);
    payload.insert(0, prefix);
    if (uses_base64) return encode_base64(payload);
    return payload;
  }
};

}  // namespace troupe::gateway
