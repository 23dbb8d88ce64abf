// The codec for stream items and flow-control credit. Both sides may send these frames from the reply that
// opens a stream until the reply that ends it. `Item` and `Credit` in idl/troupe/call.capnp are the
// specification.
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

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/call.capnp.h>
#include <troupe/detail/wire/message.hpp>

namespace troupe::wire {

/// Builds an outgoing stream item. If the item is expected to be large, it is built directly in its frame
/// buffer to avoid a copy.
class item_envelope final : private capnp::MessageBuilder {
 public:
  /// Starts an item for the stream that `attempt` opened. `size_hint` is the expected frame size in 8-byte
  /// words, or 0 if it is unknown.
  explicit item_envelope(attempt_id attempt, std::size_t size_hint = 0);
  item_envelope(const item_envelope&) = delete;
  item_envelope& operator=(const item_envelope&) = delete;
  ~item_envelope() override = default;

  capnp::AnyPointer::Builder content() { return item_.getContent(); }
  /// Marks this item as the end of the client's upload stream. Such an item has no content.
  void set_last() { item_.setLast(true); }
  capnp::MessageBuilder& message() { return *this; }
  /// Returns the serialized frame without copying it; the envelope must not be used afterwards. This works
  /// only for a large item that fit into the buffer sized by `size_hint`. Otherwise returns an empty vector
  /// and leaves the envelope intact.
  std::vector<std::byte> take_frame();
  /// Returns the serialized frame. Like `take_frame`, it avoids a copy if possible, but otherwise it copies
  /// the item into a new frame.
  std::vector<std::byte> take_or_copy_frame();

 private:
  static constexpr std::size_t scratch_words = 64;

  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint min_words) override;

  std::array<capnp::word, scratch_words> scratch_{};
  std::size_t size_hint_;
  std::vector<std::byte> frame_;  // The frame header and segment table, followed by the first segment.
  std::vector<std::unique_ptr<capnp::word[]>> heap_segments_;
  std::size_t allocated_words_ = 0;  // The total size of all segments.
  idl::Item::Builder item_;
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
void write(capnp::MessageBuilder& builder, const credit& grant);

/// Builds a frame that carries one message of a member list exchange (sync) between two nodes. The message
/// may be encrypted. On the wire, it is a stream item with the reserved attempt id 0. The frame always has a
/// single Cap'n Proto segment.
class sync_frame {
 public:
  explicit sync_frame(std::span<const std::byte> message);

  operator capnp::MessageBuilder&() { return message_; }

 private:
  capnp::MallocMessageBuilder message_;
};

// These functions decode a stream item or a flow-control credit, and return `invalid_argument` if the frame
// is malformed. REQUIRES: `source` is a frame of that kind.

result<item> read_item(const message& source);
result<credit> read_credit(const message& source);
/// Returns the payload of a message with which two nodes exchange their member lists (sync). Such messages
/// use the same frame type as stream items. Returns an error if `source` is an item of a call's stream.
result<std::span<const std::byte>> read_sync(const message& source);

}  // namespace troupe::wire
