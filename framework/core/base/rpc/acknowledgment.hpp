// What a router reports about its earlier calls, so that virtual actors can forget their results.
// `Deduplication` in idl/troupe/call.capnp defines the fields.
#pragma once

#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::rpc {

/// How late an attempt or an actor's first commit may arrive. Whatever rejects it is kept for this long.
inline constexpr duration max_lateness = 5min;

/// The sequence numbers from `first` up to, but not including, `end`.
struct sequence_range {
  std::uint64_t first = 0, end = 0;
};

struct acknowledgment {
  std::uint64_t oldest_open = 0;
  sequence_range settled{};
  bool follows_loss = false;
};

}  // namespace troupe::rpc
