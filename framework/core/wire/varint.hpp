// The variable-length integers of Protocol Buffers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <kj/debug.h>

namespace troupe::wire {

inline void append_varint(std::string& output, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) output += static_cast<char>(value | 0x80);
  output += static_cast<char>(value);
}

/// Removes the first `size` bytes from `input` and returns them. Throws `kj::Exception` if it has fewer.
inline std::string_view take_bytes(std::string_view& input, std::uint64_t size) {
  KJ_REQUIRE(size <= input.size(), "a field is truncated");
  const auto taken = input.substr(0, size);
  input.remove_prefix(size);
  return taken;
}

/// Throws `kj::Exception` if `input` does not start with a varint.
inline std::uint64_t take_varint(std::string_view& input) {
  std::uint64_t value = 0;
  for (unsigned shift = 0;; shift += 7) {
    KJ_REQUIRE(shift < 64, "a varint is too long");
    const auto byte = static_cast<std::uint8_t>(take_bytes(input, 1).front());
    value |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return value;
  }
}

}  // namespace troupe::wire
