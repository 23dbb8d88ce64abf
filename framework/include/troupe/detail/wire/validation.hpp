// Message validation: a check, made once on arrival, that reading a message costs no more than receiving it.
//
// Cap'n Proto lets many pointers refer to one object, and a list of empty elements takes no space however
// long it is. A small message can therefore expand to gigabytes when it is copied. Cap'n Proto's own defence
// is a traversal limit, but that also counts legitimate repeated reads, such as `getItems()[i]` in a loop. A
// message that passes this check needs no traversal limit.
//
// Source: https://capnproto.org/encoding.html, "Security Considerations".
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include <capnp/common.h>
#include <capnp/message.h>

namespace troupe::wire {

/// The most segments in a message. Cap'n Proto allocates memory for each one before it reads any.
inline constexpr std::size_t segments_max = 1024;
/// A message may have this many zero-sized list elements, plus one for each of its bytes.
inline constexpr std::size_t free_empty_elements = 4096;

enum class message_defect : std::uint8_t {
  none,
  invalid_pointer,  // out of bounds or malformed
  aliased,          // the objects that its pointers refer to are together larger than the message
  empty_elements,   // too many zero-sized list elements
};

/// A sentence for errors. It has static storage duration.
std::string_view describe(message_defect defect);

/// Follows every pointer that a reader with this nesting limit can reach. The time is linear in the number of
/// pointers and does not depend on the amount of other data. Thread-safe.
message_defect validate(capnp::MessageReader& message, int max_nesting_depth);

/// The same for a message in the standard stream framing. Does not allocate if the message has one segment.
/// Throws kj::Exception if the segment table is invalid or has more than `segments_max` entries.
message_defect validate(std::span<const capnp::word> framed, int max_nesting_depth);

}  // namespace troupe::wire
