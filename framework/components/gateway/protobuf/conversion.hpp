// Converts messages between protobuf's wire format and Cap'n Proto.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include <capnp/any.h>
#include <capnp/dynamic.h>
#include <google/protobuf/wire_format_lite.h>

#include <troupe/result.hpp>

#include "gateway/protobuf/proto_file.hpp"
#include "proto_layout/protobuf_record.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::protobuf {

// --- Decoding ------------------------------------------------------------------------------------------
// The functions accept untrusted input. They return `invalid_argument` if it is malformed, is nested too
// deeply, lacks a required field, has a value that its Cap'n Proto type cannot hold, or if its structs would
// exceed the limit in framework/docs/reference/protobuf-mapping.md. The output is then partly filled.

/// Decodes `message`, which has the type `type`, except for its stream field. REQUIRES: no field of `output`
/// has been set.
result<void> decode_struct(const proto_type& type, std::string_view message,
                           capnp::DynamicStruct::Builder output);
/// Decodes only the field `stream` of `message`. Returns false if that field is not set.
result<bool> decode_stream_item(const proto_type& type, const proto_field& stream, std::string_view message,
                                capnp::AnyPointer::Builder item);
/// Sets `item` to the empty or default value of `type`, which is a struct, a list, Text or Data.
void init_default_item(const reflection::type_entry& type, capnp::AnyPointer::Builder item);

// --- Encoding ------------------------------------------------------------------------------------------
// The functions accept untrusted values. They return `data_loss` if a value is malformed, is nested too
// deeply, lacks a required field, contains Text that is not UTF-8, or needs more than `max_bytes`.

/// Encodes the struct at `value` as the message `type`, without its stream field.
result<std::string> encode_struct(const proto_type& type, capnp::AnyPointer::Reader value,
                                  std::size_t max_bytes);
/// Encodes a message in which only `stream` is set, to `item`.
result<std::string> encode_stream_item(const proto_field& stream, capnp::AnyPointer::Reader item,
                                       std::size_t max_bytes);

/// Returns the error message for output that exceeds `max_bytes`.
std::string too_large_reason(std::size_t max_bytes);

// --- What the decoder and the encoder have in common ---------------------------------------------------

using proto_layout::wire_type;
using wire_format = google::protobuf::internal::WireFormatLite;

/// Returns the wire type of one value. Values of all wire types but `delimited` can be packed.
wire_type wire_type_of(const value_type& type);

/// REQUIRES: `type` is `fixed32` or `fixed64`.
inline std::size_t fixed_size(wire_type type) { return type == wire_type::fixed32 ? 4 : 8; }

/// Returns true if a record of this wire type sets `field`. Protobuf treats any other as an unknown field.
inline bool has_wire_type(const proto_field& field, wire_type type) {
  return type == wire_type_of(field.type) ||
         (type == wire_type::delimited && field.label == field_label::repeated);
}

/// Thrown for a value that cannot be converted.
struct conversion_failure {
  std::string reason;
};

/// The location of a value in a message, such as "order.lines[1].name". It is formatted only for an error.
struct value_path {
  const value_path* parent = nullptr;
  std::string_view name{};             // empty for the whole message
  std::optional<std::size_t> index{};  // set instead of `name` for an element of a repeated field

  /// Throws `conversion_failure` with the path, followed by `problem`.
  [[noreturn]] void fail(const std::string& problem) const;
  [[noreturn]] void fail_unset() const { fail("is a required field, but is not set"); }
  /// Fails unless `text`, the value at this path, is valid UTF-8.
  void require_utf8(std::string_view text) const;
};

/// Counts one level of nested messages for as long as it exists.
class nesting_guard {
 public:
  /// Throws `conversion_failure` if `depth` is already `proto_layout::max_message_levels`.
  explicit nesting_guard(std::size_t& depth) : depth_(depth) {
    if (depth_ == proto_layout::max_message_levels)
      throw conversion_failure{"messages are nested more than " +
                               std::to_string(proto_layout::max_message_levels) + " levels deep"};
    ++depth_;
  }
  nesting_guard(const nesting_guard&) = delete;
  nesting_guard& operator=(const nesting_guard&) = delete;
  ~nesting_guard() { --depth_; }

 private:
  std::size_t& depth_;
};

/// Returns the value of `convert`, or an error with the code `status` if it throws `conversion_failure` or
/// `kj::Exception`.
template <class Convert>
auto catch_failures(code status, const Convert& convert) -> result<decltype(convert())> {
  try {
    if constexpr (std::is_void_v<decltype(convert())>)
      return convert(), result<void>();
    else
      return convert();
  } catch (const conversion_failure& failure) {
    return error{status, failure.reason};
  } catch (const kj::Exception& failure) {
    return error{status, wire::describe_exception(failure)};
  }
}

}  // namespace troupe::protobuf
