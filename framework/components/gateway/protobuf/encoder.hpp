// Converts Cap'n Proto values to protobuf's wire format in a single pass.
//
// The functions accept untrusted values. They return `data_loss` if a value is malformed, is nested too
// deeply, lacks a required field, contains Text that is not UTF-8, or needs more than `max_bytes`.
#pragma once

#include <cstddef>
#include <string>

#include <capnp/any.h>

#include <troupe/result.hpp>

#include "gateway/protobuf/proto_file.hpp"

namespace troupe::protobuf {

/// Encodes the struct at `value` as the message `type`, without its stream field.
result<std::string> encode_struct(const proto_type& type, capnp::AnyPointer::Reader value,
                                  std::size_t max_bytes);
/// Encodes a message in which only `stream` is set, to `item`.
result<std::string> encode_stream_item(const proto_field& stream, capnp::AnyPointer::Reader item,
                                       std::size_t max_bytes);

/// Returns the error message for output that exceeds `max_bytes`.
std::string too_large_reason(std::size_t max_bytes);

}  // namespace troupe::protobuf
