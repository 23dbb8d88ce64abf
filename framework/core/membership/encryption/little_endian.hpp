// Little-endian encoding of the integers in encrypted messages.
#pragma once

#include <cstddef>

namespace troupe::security {

/// Writes `value` to the first `sizeof value` bytes of `output`.
template <class Number>
void store_le(std::byte* output, Number value) {
  for (std::size_t i = 0; i < sizeof value; ++i) output[i] = static_cast<std::byte>(value >> 8 * i);
}

template <class Number>
Number load_le(const std::byte* input) {
  Number value = 0;
  for (std::size_t i = 0; i < sizeof value; ++i) value |= std::to_integer<Number>(input[i]) << 8 * i;
  return value;
}

}  // namespace troupe::security
