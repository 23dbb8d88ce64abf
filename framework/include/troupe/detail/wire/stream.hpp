// The frames of a stream between its head, which is a reply, and its end, which is another one: items, in
// either direction, and what their reader says. `Item` and `Credit` of idl/troupe/call.capnp are the
// specification.
//
// Items are never copied by the codec: they are built in the envelope, and read in the frame that arrived.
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

/// An item that is being built. A long one is built in the frame that leaves, where it is known how long it
/// will be.
class item_envelope final : private capnp::MessageBuilder {
 public:
  /// `usual`: how many words the frames of such items take; 0: who knows.
  explicit item_envelope(attempt_id of, std::size_t usual = 0);
  item_envelope(const item_envelope&) = delete;
  item_envelope& operator=(const item_envelope&) = delete;
  ~item_envelope() override = default;

  capnp::AnyPointer::Builder content() { return item_.getContent(); }
  /// In place of any content: a caller sends no more.
  void end() { item_.setLast(true); }
  capnp::MessageBuilder& message() { return *this; }
  /// Its frame, after which there is nothing else to do with this. Empty where it was not built there.
  std::vector<std::byte> take_frame();
  /// The same wherever it was built.
  std::vector<std::byte> whole_frame();

 private:
  static constexpr std::size_t short_words = 64;

  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint least) override;

  std::array<capnp::word, short_words> scratch_{};
  std::size_t usual_;
  std::vector<std::byte> frame_;                      // the preamble's room, and the first segment
  std::vector<std::unique_ptr<capnp::word[]>> more_;  // segments
  std::size_t allocated_ = 0;                         // words, in all
  idl::Item::Builder item_;
};

struct item {
  attempt_id of;
  capnp::AnyPointer::Reader content;  // in place: reading it throws kj::Exception where it is nonsense
  bool last = false;                  // no item, but the word that there are no more
};
/// Appended frames of items one by one, and of another attempt. REQUIRES: they were built here.
std::vector<std::vector<std::byte>> readdressed(std::span<const std::byte> frames, attempt_id to);

/// So much more of it may be sent.
struct credit {
  attempt_id of;
  std::uint32_t bytes = 0;
};
void write(capnp::MessageBuilder& to, const credit& what);

/// A message of a membership sync (membership/codec/gossip_codec.hpp), maybe sealed, as an item of its
/// channel: the one of no attempt. In one segment however long it is.
class sync_frame {
 public:
  explicit sync_frame(std::span<const std::byte> message);

  operator capnp::MessageBuilder&() { return message_; }

 private:
  capnp::MallocMessageBuilder message_;
};

// REQUIRES of all: `from` is of this kind. Errors: invalid_argument for one that cannot be read.

result<item> read_item(const message& from);
result<credit> read_credit(const message& from);
/// The message in an item of a sync's channel; of another one it is an error.
result<std::span<const std::byte>> read_sync(const message& from);

}  // namespace troupe::wire
