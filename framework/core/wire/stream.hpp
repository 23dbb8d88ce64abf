// The codec for stream items and flow-control credit. Both sides may send these frames from the reply that
// opens a stream until the reply that ends it. idl/troupe/call.capnp is the specification.
//
// To avoid copies, items are built directly in the outgoing message, and read in place from the received
// frame.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>

#include <troupe/ids.hpp>
#include <troupe/result.hpp>

#include "wire/message.hpp"

namespace troupe::wire {

/// Builds an outgoing stream item. If the item is expected to be large, it is built directly in its frame
/// buffer to avoid a copy.
class item_envelope final : private capnp::MessageBuilder {
 public:
  /// Starts an item for the stream that `attempt` opened. `expected_words` is the expected frame size,
  /// or 0 if it is unknown.
  explicit item_envelope(attempt_id attempt, std::size_t expected_words = 0)
      : header_{.kind = frame_kind::item, .id = attempt.value}, expected_words_(expected_words) {}
  item_envelope(const item_envelope&) = delete;
  item_envelope& operator=(const item_envelope&) = delete;
  ~item_envelope() override = default;

  capnp::AnyPointer::Builder content() { return getRoot<capnp::AnyPointer>(); }
  /// Marks this item as the end of the client's upload stream. Such an item has no content.
  void set_last() { header_.flags |= common_header::is_last_item; }
  outgoing_message message() { return outgoing_message(header_, {}, {}, getSegmentsForOutput()); }
  /// Returns the serialized frame without copying it; the envelope must not be used afterwards. This works
  /// only for a large item that fit into the buffer sized by `expected_words`. Otherwise returns an empty
  /// vector and leaves the envelope intact.
  std::vector<std::byte> take_frame();
  /// Like `take_frame`, but copies the item into a new frame if necessary.
  std::vector<std::byte> take_or_copy_frame();

 private:
  static constexpr std::size_t scratch_words = 64;

  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint min_words) override;

  std::array<capnp::word, scratch_words> scratch_{};
  common_header header_;
  std::size_t expected_words_;
  std::vector<std::byte> frame_;  // Space for the head of the frame, followed by the first segment.
  std::vector<std::unique_ptr<capnp::word[]>> heap_segments_;
  std::size_t allocated_words_ = 0;  // The total size of all segments.
};

struct item {
  attempt_id attempt;
  capnp::AnyPointer::Reader content;  // Read in place. Throws `kj::Exception` if malformed.
  bool last = false;                  // If true, this marks the end of the stream and has no content.
};
/// Splits concatenated item frames into separate frames, and sets their attempt id to `new_attempt`.
/// REQUIRES: The frames were built by `item_envelope`.
std::vector<std::vector<std::byte>> readdress_items(std::span<const std::byte> frames,
                                                    attempt_id new_attempt);

/// Allows the writer of a stream to send `bytes` more bytes.
struct credit {
  attempt_id attempt;
  std::uint32_t bytes = 0;
};
outgoing_message encode(const credit& grant);

// REQUIRES: `source` is a frame of the matching kind.

/// Returns `invalid_argument` if the item's content has no valid root.
result<item> read_item(const message& source);
credit read_credit(const message& source);

}  // namespace troupe::wire
