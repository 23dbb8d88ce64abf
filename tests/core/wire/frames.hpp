// Helpers for codec tests. They turn an outgoing message into the message that the receiver would see.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/call.capnp.h>

#include "core/wire/forged_message.hpp"
#include "wire/frame.hpp"
#include "wire/message.hpp"

namespace troupe::wire::test {

inline message_ptr open_valid(frame received) {
  auto opened = open(std::move(received), frame_limits{});
  REQUIRE(opened);
  return std::move(*opened);
}

inline message_ptr round_trip(const outgoing_message& sent) { return open_valid(copy_to_frame(sent)); }

/// Encodes `fields` as a handshake or control frame, and returns the frame parsed as a receiver would parse
/// it.
template <class Fields>
message_ptr round_trip_frame(const Fields& fields) {
  return open_valid(frames_in(serialize_control(fields)).at(0));
}

/// Calls `fill` with the payload of a message that has `header`, and returns the message parsed as a receiver
/// would parse it.
template <class Header, class Fill>
message_ptr forge_message(const Header& header, Fill&& fill, segment_layout layout = {}) {
  forged_message<Header> forged(header, layout);
  fill(forged.payload());
  return round_trip(forged);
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
