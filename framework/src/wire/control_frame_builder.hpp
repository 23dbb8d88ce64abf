// Builds a small frame as a temporary, for sending immediately:
//
//   connection.send(wire::control_frame_builder(wire::pong{7}), ...);
#pragma once

#include <array>

#include <capnp/message.h>

namespace troupe::wire {

/// Builds a frame from a payload of any type that has a `write` overload. Messages of up to 512 bytes need no
/// allocation.
class control_frame_builder {
 public:
  template <class Payload>
  explicit control_frame_builder(const Payload& payload)
      : scratch_{}, message_(kj::arrayPtr(scratch_.data(), scratch_.size())) {
    write(message_, payload);
  }
  control_frame_builder(const control_frame_builder&) = delete;
  control_frame_builder& operator=(const control_frame_builder&) = delete;

  operator capnp::MessageBuilder&() { return message_; }

 private:
  std::array<capnp::word, 64> scratch_;  // Cap'n Proto requires it to be zeroed.
  capnp::MallocMessageBuilder message_;
};

}  // namespace troupe::wire
