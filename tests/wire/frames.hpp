// Helpers for codec tests. They turn a message builder into the message that the receiver would see.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/detail/wire/message.hpp>
#include <troupe/wire/frame.hpp>

#include "wire/control_frame_builder.hpp"

namespace troupe::wire::test {

inline message_ptr round_trip(capnp::MessageBuilder& builder) {
  auto opened = open(copy_to_frame(builder), frame_limits{});
  REQUIRE(opened);
  return std::move(*opened);
}

/// Encodes `payload` as a control frame, and returns the frame parsed as a receiver would parse it.
template <class Payload>
message_ptr round_trip_frame(const Payload& payload) {
  control_frame_builder frame(payload);
  return round_trip(frame);
}

/// Builds a frame by hand, so that a test can set values that the encoder never writes. Calls `fill` with the
/// frame's Cap'n Proto builder, and returns the frame parsed as a receiver would parse it.
template <class Fill>
message_ptr forge_message(Fill&& fill) {
  capnp::MallocMessageBuilder message;
  fill(message.initRoot<idl::Frame>());
  return round_trip(message);
}

/// Returns a copy of `original` in which the word at `index` is replaced by `word`.
inline frame replace_word(const frame& original, std::size_t index, std::uint64_t word) {
  auto slab = std::make_shared_for_overwrite<capnp::word[]>(original.words.size());
  std::memcpy(slab.get(), original.words.data(), original.words.size_bytes());
  std::memcpy(reinterpret_cast<std::byte*>(slab.get() + index), &word, sizeof word);
  const capnp::word* first = slab.get();
  return {std::move(slab), {first, original.words.size()}};
}

}  // namespace troupe::wire::test
