// The rules of the JSON mapping that the encoder, the decoder and the descriptions of a schema share. The
// mapping is specified in framework/docs/reference/json-mapping.md.
//
// All functions are thread-safe. A returned name points into the schema.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <capnp/dynamic.h>
#include <capnp/schema.capnp.h>
#include <capnp/schema.h>
#include <kj/array.h>

#include <troupe/result.hpp>

#include "wire/annotations.hpp"
#include "wire/schemas/type_properties.hpp"

namespace troupe::reflection {

/// Returns the names that the values of an enum or of a `$Proto.enum` struct have in JSON.
std::vector<std::string_view> enum_json_names(capnp::Type type);

/// Calls `visit` with a zero of the C++ type that matches `type`. REQUIRES: `is_integer(type)`.
auto visit_integer_type(capnp::Type type, const auto& visit) {
  if (type.isInt8()) return visit(std::int8_t{});
  if (type.isInt16()) return visit(std::int16_t{});
  if (type.isInt32()) return visit(std::int32_t{});
  if (type.isInt64()) return visit(std::int64_t{});
  if (type.isUInt8()) return visit(std::uint8_t{});
  if (type.isUInt16()) return visit(std::uint16_t{});
  if (type.isUInt32()) return visit(std::uint32_t{});
  return visit(std::uint64_t{});
}
inline bool is_integer(capnp::Type type) {
  return type.which() >= capnp::schema::Type::INT8 && type.which() <= capnp::schema::Type::UINT64;
}

/// REQUIRES: `type` is a struct, a list, Text or Data.
capnp::DynamicValue::Reader read_pointer(capnp::AnyPointer::Reader pointer, capnp::Type type);

/// Returns true if `null` is one of the JSON values of a union member of this type, and therefore selects it.
/// That is the case for Void and for pointers, except for a wrapper that is not optional.
bool is_nullable_member(capnp::StructSchema::Field member);

/// Like `to_json_line`, but writes "<secret>" for each field that `is_secret`.
result<std::string> to_redacted_json(capnp::AnyPointer::Reader value, capnp::Type type);

/// Returns a field's default value as JSON, as the schema spells it out: the defaults of nested pointer
/// fields are not added. Fails as `to_json_line` does. REQUIRES: the field is neither opaque nor a member of
/// a union.
result<std::string> default_to_json(capnp::StructSchema::Field field);

/// Decodes base64 in the standard or the URL-safe alphabet, with or without padding (RFC 4648). Returns
/// nullopt if `text` is invalid.
std::optional<kj::Array<kj::byte>> decode_base64(std::string_view text);

// --- Optional fields, wrappers and maps ----------------------------------------------------------------
// They are declared in idl/troupe/annotations.capnp. A declaration that breaks the rules given there is
// treated as an ordinary field or struct, because a peer's schema may not have passed the code generator.

/// Returns true if the field has a wrapper type and is not optional. Like a number, it then always has a
/// value.
bool is_plain_wrapper(capnp::StructSchema::Field field);

/// Returns the value inside a wrapper. REQUIRES: `wire::wrapped_value` accepts the wrapper's type.
capnp::DynamicValue::Reader unwrap(const capnp::DynamicValue::Reader& wrapper);

/// The key of a map entry. A string points into the message.
using map_key = std::variant<bool, std::int64_t, std::uint64_t, std::string_view>;

/// Returns a key as JSON spells it, without quotes or escapes.
std::string key_text(const map_key& key);

/// A `Troupe.Map` in a message, with its keys sorted and its duplicates resolved.
struct map_index {
  /// Reads all keys. Throws `kj::Exception` if the message is malformed. REQUIRES: `typed_map_of` accepts the
  /// type of `map`.
  explicit map_index(capnp::DynamicStruct::Reader map);

  /// Returns the entry at one of the `positions`.
  capnp::DynamicStruct::Reader entry(capnp::uint position) const {
    return entries[position].as<capnp::DynamicStruct>();
  }

  wire::map_fields fields;
  capnp::DynamicList::Reader entries;        // includes duplicates
  std::map<map_key, capnp::uint> positions;  // of the last entry that has each key
};

}  // namespace troupe::reflection
