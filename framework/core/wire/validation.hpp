// Message validation, which protects against amplification attacks. It checks once, on arrival, that reading
// a message costs no more than receiving it.
//
// Cap'n Proto lets many pointers refer to one object, and a list of empty elements takes no space however
// long it is. A small message can therefore expand to gigabytes when it is copied. Cap'n Proto's own defense
// is a traversal limit, but that also counts legitimate repeated reads, such as `getItems()[i]` in a loop. A
// message that passes this check needs no traversal limit.
//
// Source: https://capnproto.org/encoding.html, "Security Considerations".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>

#include <capnp/common.h>
#include <capnp/message.h>

namespace troupe::wire {

/// The maximum number of segments in a message. Cap'n Proto allocates memory for every segment before it
/// reads any.
inline constexpr std::size_t max_segments = 1024;
/// Limits list elements that take no space on the wire, which could otherwise make a small message expensive
/// to read. A message may have this many of them, plus one for each byte of its size.
inline constexpr std::size_t base_empty_element_budget = 4096;

enum class message_defect : std::uint8_t {
  none,
  invalid_pointer,  // A pointer is malformed or out of bounds.
  aliased,          // Pointers share objects, so the content is larger than the message.
  empty_elements,   // There are too many zero-sized list elements.
};

/// Returns an error message for the defect. The string has static storage duration.
std::string_view describe(message_defect defect);

/// Returns the segment of a message in the standard stream framing, if it has exactly one and is complete.
/// REQUIRES: `framed` is not empty.
inline std::optional<std::span<const capnp::word>> only_segment_of(std::span<const capnp::word> framed) {
  std::array<std::uint32_t, 2> table{};  // The segment count minus one, and the size of the first segment.
  std::memcpy(table.data(), framed.data(), sizeof table);
  if (table[0] != 0 || table[1] >= framed.size()) return std::nullopt;
  return framed.subspan(1, table[1]);
}

/// Validates a message in the standard stream framing, by following every pointer that a reader with this
/// nesting limit can reach. The time is linear in the number of pointers. Thread-safe, and does not allocate
/// if the message has one segment.
/// Throws `kj::Exception` if the segment table is invalid or has more than `max_segments` entries.
message_defect validate(std::span<const capnp::word> framed, int max_nesting_depth);

}  // namespace troupe::wire
