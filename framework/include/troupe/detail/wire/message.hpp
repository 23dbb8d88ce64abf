// A received frame that has been validated and opened for reading.
//
// Each frame is opened once and then passed along, because validating it and finding its root take about 10%
// of the cost of a small call. The contents are decoded by the codec for the frame's kind: hello.hpp,
// call.hpp, stream.hpp or control_frames.hpp.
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
  rejection,
  request,
  reply,
  cancel,
  ping,
  pong,
  go_away,
  load_query,
  load_response,
  item,
  credit,
  unknown,  // A kind that this release does not support.
};

class message : public pool_allocated {
 public:
  /// Throws `kj::Exception` if the frame is malformed. Use `open` to get an error instead.
  message(frame received, const frame_limits& limits);
  message(const message&) = delete;
  message& operator=(const message&) = delete;

  frame_kind kind() const;
  /// Returns the problem that validation found, or `none`. A defective message can still be opened, so that
  /// only its call fails and not the whole connection. Cap'n Proto's traversal limit applies only to
  /// defective messages: reading much more data than the message's size throws `kj::Exception`.
  message_defect defect() const { return defect_; }
  std::size_t bytes() const { return frame_.words.size_bytes(); }
  /// The underlying frame. A copy of it can be opened again later.
  const frame& source_frame() const { return frame_; }
  /// Returns the frame's Cap'n Proto root struct, for use by the functions that decode each kind of frame.
  idl::Frame::Reader root() const { return root_; }

 private:
  frame frame_;
  message_defect defect_;
  capnp::FlatArrayMessageReader reader_;
  idl::Frame::Reader root_;
};
using message_ptr = std::unique_ptr<message>;

/// Reads the attempt id from the beginning of a partially received reply or stream item. Returns nullopt for
/// other messages, or if the id is not in the received part of the first segment.
std::optional<attempt_id> peek_attempt(std::span<const capnp::word> received);

/// Validates a frame and opens it for reading. The result is a `message`, or another `Holder` type that
/// contains one and is constructed from `(received, limits, args...)`. Returns `invalid_argument` if the
/// frame is malformed.
template <class Holder = message, class... Args>
result<std::unique_ptr<Holder>> open(frame received, const frame_limits& limits, Args&&... args) {
  std::unique_ptr<Holder> holder;
  const auto status = catch_kj_errors("malformed frame", [&] {
    holder = std::make_unique<Holder>(std::move(received), limits, std::forward<Args>(args)...);
  });
  if (!status) return status.error();
  return holder;
}

}  // namespace troupe::wire
