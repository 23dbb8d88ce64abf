// The names and basic properties of the types and fields in a schema.
//
// All functions are thread-safe. A returned view points into the schema.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <capnp/schema.capnp.h>
#include <capnp/schema.h>

#include "wire/annotations.hpp"

namespace troupe::reflection {

/// Returns the name of a field, group, union or enumerant in JSON: its `$Json.name`, or else its name in the
/// schema. The names in an `interface_view` are printable UTF-8, and unique within their struct or enum.
std::string_view json_name(capnp::schema::Field::Reader field);
std::string_view json_name(capnp::schema::Enumerant::Reader enumerant);

/// Strips all list levels from a type, so that `List(List(T))` becomes `T`.
capnp::Type innermost_type(capnp::Type type);

/// Returns true for an AnyPointer, a capability, and a list of these. JSON cannot represent their values.
bool is_opaque(capnp::Type type);

bool is_union_member(capnp::schema::Field::Reader field);

/// Returns true if the schema gives the field a default value other than a null pointer.
bool has_explicit_default(capnp::schema::Field::Reader field);

/// Returns true if the field is validly marked `$Troupe.optional`, so a null pointer means "absent".
bool may_be_absent(capnp::StructSchema::Field field);

/// Like `wire::map_of`, but also returns nullopt if the values are AnyPointers or capabilities.
std::optional<wire::map_fields> typed_map_of(capnp::Type type);

/// Returns a type's name as it is written in a schema, such as "Text", "List(Item)" or "Box(Item)".
std::string type_name(capnp::Type type);

/// Returns the type's name within its file, such as "Cart.Item".
std::string path_of(capnp::Schema type);
/// Formats the fields of a struct as a parameter list, such as "(user :Text, count :UInt32)".
std::string fields_text(capnp::StructSchema type);

/// Returns true if the field, its containing struct, its type or its element type has `$Troupe.secret`.
bool is_secret(capnp::StructSchema::Field field);

}  // namespace troupe::reflection
