// Converts the position of a stream item (`$Troupe.position`) to and from the ID of a server-sent event. A
// client resumes the stream by sending the last ID that it received in the header `Last-Event-ID`.
//
// The format is specified in framework/docs/reference/json-mapping.md. Both functions are thread-safe.
#pragma once

#include <string>
#include <string_view>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

namespace troupe::reflection {

/// Returns the event ID of an item of the method's result stream. The ID is printable ASCII, is not empty,
/// and neither starts nor ends with a space, so it is unchanged by a trip through an HTTP header.
///
/// Returns `data_loss` if the item is malformed, or if its position has a type that the code generator
/// rejects. REQUIRES: `method.resume_fields` is set.
result<std::string> format_position(const method_view& method, capnp::AnyPointer::Reader item);

/// Sets the method's `$Troupe.resumeAfter` parameter to the position that `event_id` stands for. `event_id`
/// may be untrusted. Returns `invalid_argument` if it is not a position of this stream. REQUIRES:
/// `method.resume_fields` is set.
result<void> fill_position(const method_view& method, std::string_view event_id,
                           capnp::DynamicStruct::Builder params);

}  // namespace troupe::reflection
