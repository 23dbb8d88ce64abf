#include "wire/message_converter.hpp"

#include <cstdint>

namespace troupe::wire {

std::string_view signature_of(std::string_view layout) {
  std::uint64_t size = 0;  // The signature follows its size, which is a varint.
  for (unsigned shift = 0; shift < 64 && !layout.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(layout.front());
    layout.remove_prefix(1);
    size |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return size <= layout.size() ? layout.substr(0, size) : std::string_view();
  }
  return {};
}

}  // namespace troupe::wire
