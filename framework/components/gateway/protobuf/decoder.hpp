// Converts protobuf's wire format to Cap'n Proto values, by the parsing rules of
// https://protobuf.dev/programming-guides/encoding/.
//
// The functions accept untrusted input. They return `invalid_argument` if it is malformed, is nested too
// deeply, lacks a required field, has a value that its Cap'n Proto type cannot hold, or if its structs would
// exceed the limit in framework/docs/reference/protobuf-mapping.md. The output is then partly filled.
#pragma once

#include <string_view>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include <troupe/result.hpp>

#include "gateway/protobuf/proto_file.hpp"

namespace troupe::protobuf {

/// Decodes `message`, which has the type `type`, except for its stream field. REQUIRES: no field of `output`
/// has been set.
result<void> decode_struct(const proto_type& type, std::string_view message,
                           capnp::DynamicStruct::Builder output);
/// Decodes only the field `stream` of `message`. Returns false if that field is not set.
result<bool> decode_stream_item(const proto_type& type, const proto_field& stream, std::string_view message,
                                capnp::AnyPointer::Builder item);
/// Sets `item` to the empty or default value of `type`, which is a struct, a list, Text or Data.
void init_default_item(capnp::Type type, capnp::AnyPointer::Builder item);

}  // namespace troupe::protobuf
