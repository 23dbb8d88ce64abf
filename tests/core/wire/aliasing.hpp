// Builds a malicious message in which many pointers refer to the same object. The Cap'n Proto builder API
// cannot produce such a message.
#pragma once

#include <cstdint>
#include <cstring>

#include <capnp/any.h>

namespace troupe::wire::test {

/// Sets `target` to a list of `count` pointers to one 8 KiB string. The list and the string must both fit
/// into the builder's current segment.
inline void fill_aliased(capnp::AnyPointer::Builder target, capnp::uint count = 1000) {
  auto texts = target.initAs<capnp::List<capnp::Text>>(count);
  auto text = texts.init(0, 8191);
  // The builder allocated the string directly after the list, so the list's pointers end where the string
  // begins.
  auto* const pointers = text.begin() - count * sizeof(capnp::word);
  std::uint64_t pointer = 0;
  std::memcpy(&pointer, pointers, sizeof pointer);
  for (capnp::uint i = 1; i < count; ++i) {
    // Each list element is one word closer to the string, so decrement the pointer's offset field (bits 2 to
    // 31).
    pointer -= 4;
    std::memcpy(pointers + i * sizeof(capnp::word), &pointer, sizeof pointer);
  }
}

}  // namespace troupe::wire::test
