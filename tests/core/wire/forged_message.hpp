// Builds messages part by part, so that a test or a fuzzer can send values that the codec never writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>

#include <troupe/call.capnp.h>

#include "wire/call.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"
#include "wire/message.hpp"
#include "wire/stream.hpp"

namespace troupe::wire::test {

/// How a forged message allocates the segments of its extension and its payload.
struct segment_layout {
  capnp::uint first_words = 1024;
  capnp::AllocationStrategy strategy = capnp::AllocationStrategy::GROW_HEURISTICALLY;
};

/// Gives each segment `words` words, unless an object needs more.
inline segment_layout fixed_segments(capnp::uint words) {
  return {words, capnp::AllocationStrategy::FIXED_SIZE};
}

/// A message with a raw header. It can be passed wherever an `outgoing_message` is expected. The extension
/// and the payload are absent until they are first used.
template <class Header>
class forged_message {
 public:
  explicit forged_message(const Header& fields = {}, segment_layout layout = {})
      : header(fields),
        extension_(layout.first_words, layout.strategy),
        payload_(layout.first_words, layout.strategy) {}

  capnp::AnyPointer::Builder extension() { return extension_.getRoot<capnp::AnyPointer>(); }
  capnp::AnyPointer::Builder payload() { return payload_.getRoot<capnp::AnyPointer>(); }

  /// The result is valid until this message is changed.
  outgoing_message message() {
    return outgoing_message(header, text, extension_.getSegmentsForOutput(), payload_.getSegmentsForOutput());
  }
  operator outgoing_message() { return message(); }

  Header header;
  std::string text;

 private:
  capnp::MallocMessageBuilder extension_, payload_;
};

/// A request that is valid until a test changes it. Its timeout is 20 s.
class forged_request : public forged_message<request_header> {
 public:
  explicit forged_request(const method_address& method = {}, std::uint64_t attempt = 1,
                          segment_layout layout = {})
      : forged_message({}, layout) {
    header.common.id = header.call = attempt;
    header.service_key = service_key_of(method.service);
    header.interface_id = method.interface_id;
    header.ordinal = method.ordinal;
    header.remaining_micros = 20'000'000;
    header.attempt_number = 1;
    header.criticality = static_cast<std::uint8_t>(rpc::criticality::normal);
  }

  idl::RequestExtension::Builder extension_fields() { return extension().getAs<idl::RequestExtension>(); }
};

/// Returns the message as a complete frame, including the frame header.
inline std::vector<std::byte> serialize(const outgoing_message& source) {
  std::vector<std::byte> output;
  append_frame(output, source);
  return output;
}

/// Returns the complete frame for a handshake message, or for any struct that `encode` accepts.
template <class Fields>
std::vector<std::byte> serialize_control(const Fields& fields) {
  if constexpr (std::is_constructible_v<handshake_frame, const Fields&>)
    return serialize(handshake_frame(fields));
  else
    return serialize(encode(fields));
}

}  // namespace troupe::wire::test
