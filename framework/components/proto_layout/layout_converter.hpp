// Converts messages between two versions of an imported schema.
//
// For a call, it writes a message in protobuf's wire format with one layout, and reads it with the other.
// Caller and replica therefore see what two gRPC programs with those versions would see, including unknown
// fields. Unlike the module `protobuf`, it needs neither the other side's schema nor libprotobuf.
//
// Other messages, such as stored ones, carry no layout. Their fields keep their places, so only their unknown
// fields are parsed again.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include <capnp/any.h>

#include <troupe/values.hpp>

#include "proto_layout/layout.hpp"
#include "wire/message_converter.hpp"

namespace troupe::proto_layout {

/// Immutable, and therefore thread-safe. The conversions accept untrusted messages. They throw
/// `kj::Exception` if a message is malformed, has more than 100 levels, has a known field among its unknown
/// ones, has a number that the other version would truncate, or would grow by more than 64 MiB or out of
/// proportion to its size.
class layout_converter final : public wire::message_converter {
 public:
  /// Returns null if one of the encoded layouts is malformed, or if that of the caller is far larger than
  /// another version of the schema could be.
  static std::shared_ptr<const layout_converter> create(std::string_view replica, std::string_view caller);

  std::size_t bytes() const override { return bytes_; }
  bool takes_stream() const override { return replica_.takes_stream; }
  bool returns_stream() const override { return replica_.returns_stream; }
  wire::message_ptr convert_request(capnp::AnyPointer::Reader request) const override;
  void convert_response(capnp::AnyPointer::Reader response,
                        const std::function<capnp::AnyPointer::Builder()>& output) const override;

 private:
  layout replica_, caller_;  // without removed fields, and with the others sorted by number
  std::size_t bytes_ = 0, growth_factor_ = 0;
};

/// Moves the fields that one imported struct knows out of its unknown fields, where an older version has put
/// them. Immutable, and therefore thread-safe.
class unknown_field_parser {
 public:
  /// Throws `kj::Exception` if `type` has no valid layout. REQUIRES: `is_proto_message(type)`.
  explicit unknown_field_parser(capnp::StructSchema type);

  /// Returns a copy of `source` with those fields in their places. They replace any value there, because an
  /// older version cannot have written that one. The structs that `source` points to are copied unchanged.
  ///
  /// Returns an empty value if there is no such field. It also does so if one is malformed, so that bytes
  /// which an older version could not validate do not keep an actor from loading. Throws `kj::Exception` if
  /// `budget` is exceeded, or forbids the parsing of a field.
  opaque_value parse(capnp::AnyStruct::Reader source, detail::decode_budget& budget) const;

 private:
  layout layout_;  // like those of `layout_converter`
  std::size_t growth_factor_ = 0;
};

}  // namespace troupe::proto_layout
