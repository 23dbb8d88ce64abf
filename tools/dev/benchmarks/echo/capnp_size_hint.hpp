// The message size hint for the Cap'n Proto RPC client and server of the echo benchmark.
#pragma once

#include <cstddef>

#include <capnp/common.h>

namespace bench {

/// Returns the size of an echo message. Without this hint, Cap'n Proto allocates and zeroes 8 KiB per
/// message.
inline capnp::MessageSize size_hint(std::size_t body_bytes) {
  constexpr std::size_t overhead_words = 8;
  return {body_bytes / sizeof(capnp::word) + overhead_words, 0};
}

}  // namespace bench
