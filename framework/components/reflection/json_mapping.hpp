// The rules of the JSON mapping that the encoder, the decoder and the descriptions of a schema share. The
// mapping is specified in framework/docs/reference/json-mapping.md.
//
// All functions are thread-safe. A returned name points into the schema.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/dynamic.h>
#include <capnp/schema.capnp.h>
#include <capnp/schema.h>
#include <kj/array.h>

#include <troupe/reflection/json.hpp>
#include <troupe/result.hpp>

#include "reflection/type_table.hpp"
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

// These are like the functions of the same names in <troupe/reflection/json.hpp>, which build a table for
// each conversion.
result<void> fill_item(std::string_view text, const type_entry& type, capnp::AnyPointer::Builder item,
                       const file_reader& files = {});
result<std::string> to_json_line(capnp::AnyPointer::Reader item, const type_entry& type,
                                 std::optional<std::size_t> max_bytes = std::nullopt);

/// Like `to_json_line`, but writes "<secret>" for each field that `is_secret`.
result<std::string> to_redacted_json(capnp::AnyPointer::Reader value, capnp::Type type);

/// Returns a field's default value as JSON, as the schema spells it out: the defaults of nested pointer
/// fields are not added. Fails as `to_json_line` does. REQUIRES: the field is neither opaque nor a member of
/// a union.
result<std::string> default_to_json(const field_entry& field);

/// Decodes base64 in the standard or the URL-safe alphabet, with or without padding (RFC 4648). Returns
/// nullopt if `text` is invalid.
std::optional<kj::Array<kj::byte>> decode_base64(std::string_view text);

/// Returns the value inside a wrapper. REQUIRES: `wire::wrapped_value` accepts the wrapper's type.
capnp::DynamicValue::Reader unwrap(const capnp::DynamicValue::Reader& wrapper);

}  // namespace troupe::reflection
