// A Cap'n Proto message builder whose first segment is sized from earlier messages of the same kind.
//
// A message with one segment is much cheaper to send, validate and read than one with two, for which Cap'n
// Proto allocates tables on both sides.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include <capnp/message.h>

namespace troupe::wire {

/// The size of the first segment for one method's parameters or results: a slowly decaying maximum of the
/// recent sizes, plus a quarter. Thread-safe. It is written only if the sizes change.
class size_hint {
 public:
  static constexpr std::uint32_t min_words = 16;
  /// A larger message gets further segments, whose cost is small next to that of its bytes.
  static constexpr std::uint32_t max_words = 1024;

  std::uint32_t words() const { return words_.load(std::memory_order_relaxed); }
  void record(std::size_t message_words) {
    const auto current = words();
    const auto needed =
        static_cast<std::uint32_t>(std::clamp<std::size_t>(message_words, min_words, max_words));
    if (needed > current)
      words_.store(std::min(needed + needed / 4, max_words), std::memory_order_relaxed);
    else if (needed < current / 2)
      words_.store(current - current / 32, std::memory_order_relaxed);
  }

 private:
  std::atomic<std::uint32_t> words_{2 * min_words};
};

using segment_list = kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>;

/// Allocates nothing until `reserve` is called or the message's root is used.
class message_builder final : public capnp::MessageBuilder {
 public:
  message_builder() = default;
  ~message_builder() noexcept override;

  /// Makes `hint` determine the size of the first segment, and allocates that segment now if it is small.
  /// Call this on the thread that will destroy the builder, so that `block_pool` can reuse the memory. `hint`
  /// must be alive until `segments` is called.
  void reserve(size_hint& hint);
  /// Returns the message for sending, and the first time records its size in the hint. The list is empty if
  /// the message has no root.
  segment_list segments();
  std::size_t allocated_bytes() const { return allocated_words_ * sizeof(capnp::word); }

 private:
  /// The segments after the first form a linked list, which takes less space in the builder than a vector.
  struct later_segment;

  void allocate_first_segment(std::uint32_t words);
  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint min_words) override;

  size_hint* hint_ = nullptr;
  capnp::word* first_segment_ = nullptr;
  std::uint32_t first_words_ = 0;
  std::uint32_t allocated_words_ = 0;  // the total size of the segments in use
  later_segment* last_segment_ = nullptr;
};

}  // namespace troupe::wire
