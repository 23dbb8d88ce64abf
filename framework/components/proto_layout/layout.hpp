// Describes where a schema that was imported from a .proto file stores each field.
//
// Two imports of different versions of a file have different fields, and may store the same field in
// different places. Each request to an imported method therefore carries the caller's layout, so that the
// replica can convert the messages (layout_converter.hpp). `RequestExtension.layout` in call.capnp specifies
// the encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema.h>

namespace troupe::proto_layout {

/// How a value is encoded in Protocol Buffers, which also determines its size. The numbers are part of the
/// wire format.
enum class value_kind : std::uint8_t {
  boolean,
  int32,
  uint32,
  sint32,
  fixed32,
  int64,
  sint64,
  fixed64,
  text,
  data,
  message,
};

struct layout_field {
  enum flag : std::uint32_t {
    repeated = 1,
    has_presence = 2,
    wrapped = 4,  // the number is at the start of a struct of its own
    map = 8,      // the list of entries is the first pointer of a struct
    in_union = 16,
    removed = 32,
  };

  bool is(flag tested) const { return (flags & tested) != 0; }
  bool is_number() const { return kind < value_kind::text; }
  bool is_pointer() const { return !is_number() || is(repeated) || is(wrapped); }
  /// REQUIRES: `is_number()`.
  unsigned bits() const { return kind == value_kind::boolean ? 1 : kind <= value_kind::fixed32 ? 32 : 64; }

  std::uint32_t number = 0;  // 0 for the field that holds unknown fields
  value_kind kind = value_kind::data;
  std::uint32_t flags = 0;
  std::uint32_t offset = 0;               // in multiples of the field's size
  std::uint32_t type = 0;                 // for a message, its index in `layout::types`
  std::uint32_t tag_offset = 0, tag = 0;  // for a member of a union
};

struct layout_type {
  std::uint16_t data_words = 0, pointer_count = 0;
  std::vector<layout_field> fields{};  // in the order of their ordinals
};

struct layout {
  /// Returns nullopt if `encoded`, which may be untrusted, is malformed.
  static std::optional<layout> parse(std::string_view encoded);

  std::uint32_t request_type = 0, response_type = 0;  // for a stream, the type of its items
  bool takes_stream = false, returns_stream = false;
  std::vector<layout_type> types;
};

/// Returns the encoded layout of `method` and of all types that it uses, which takes about 4 bytes for each
/// field. Returns an empty string if the method was not imported. Throws `kj::Exception` if its types have
/// more than 65,536 fields.
std::string layout_of(capnp::InterfaceSchema::Method method);
/// Returns the encoded layout of a nameless method that takes and returns `type`. Throws like the above.
std::string layout_of(capnp::StructSchema type);

/// Returns true if values that were stored with one of two encoded layouts can be read with the other,
/// because every ordinal that both define has the same meaning.
bool layouts_agree(std::string_view first, std::string_view second);

}  // namespace troupe::proto_layout
