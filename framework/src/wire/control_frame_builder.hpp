// A frame that is built to be sent at once: `link.send(wire::control_frame_builder(wire::pong{7}), ...)`.
#pragma once

#include <array>

#include <capnp/message.h>

namespace troupe::wire {

/// Of anything that the codec can `write`. What is short needs no allocation.
class control_frame_builder {
 public:
  template <class What>
  explicit control_frame_builder(const What& what)
      : scratch_{}, message_(kj::arrayPtr(scratch_.data(), scratch_.size())) {
    write(message_, what);
  }
  control_frame_builder(const control_frame_builder&) = delete;
  control_frame_builder& operator=(const control_frame_builder&) = delete;

  operator capnp::MessageBuilder&() { return message_; }

 private:
  std::array<capnp::word, 64> scratch_;  // Cap'n Proto wants it zeroed
  capnp::MallocMessageBuilder message_;
};

}  // namespace troupe::wire
