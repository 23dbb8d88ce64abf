// A frame that is being read: its bytes, the reader that keeps to the limits, and its root.
//
// Made once a frame and handed on with it, as checking a message and finding its root is a tenth of what a
// small call costs. What a frame says is read by the codec of its kind: hello.hpp, call.hpp,
// control_frames.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include <capnp/serialize.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/call.capnp.h>
#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/detail/wire/pool_allocator.hpp>
#include <troupe/detail/wire/validation.hpp>
#include <troupe/wire/frame.hpp>

namespace troupe::wire {

enum class frame_kind : std::uint8_t {
  hello,
  welcome,
  refusal,
  request,
  reply,
  cancel,
  ping,
  pong,
  go_away,
  load_query,
  load_answer,
  item,
  credit,
  unknown,  // of a later release
};

class message : public recycled {
 public:
  /// Throws kj::Exception where the frame makes no sense: see `open`.
  message(frame what, const frame_limits& limits);
  message(const message&) = delete;
  message& operator=(const message&) = delete;

  frame_kind kind() const;
  /// The result of validation. A valid message can be read any number of times. One with a defect still
  /// opens, so that its call can fail alone, but reading much more than its size throws kj::Exception.
  message_defect defect() const { return defect_; }
  std::size_t bytes() const { return frame_.words.size_bytes(); }
  /// What it was read from: whoever keeps that can open it again.
  const frame& whole() const { return frame_; }
  /// For the codec.
  idl::Frame::Reader root() const { return root_; }

 private:
  frame frame_;
  message_defect defect_;
  capnp::FlatArrayMessageReader reader_;
  idl::Frame::Reader root_;
};
using message_ptr = std::unique_ptr<message>;

/// The attempt that a reply or a stream item belongs to, read from the beginning of its message. Empty for
/// other messages, and if the id is not in the received part of the first segment.
std::optional<attempt_id> peek_attempt(std::span<const capnp::word> received);

/// The frame as a Holder: a `message`, or what has one and makes it of the first two arguments of its
/// constructor. Errors: invalid_argument for a frame that is no message.
template <class Holder = message, class... More>
result<std::unique_ptr<Holder>> open(frame what, const frame_limits& limits, More&&... more) {
  std::unique_ptr<Holder> made;
  const auto read = catching_kj("a frame that is no message", [&] {
    made = std::make_unique<Holder>(std::move(what), limits, std::forward<More>(more)...);
  });
  if (!read) return read.error();
  return made;
}

}  // namespace troupe::wire
