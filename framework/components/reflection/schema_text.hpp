// Formats the types and fields of a schema for help output and error messages.
#pragma once

#include <string>
#include <vector>

#include <capnp/schema.h>

namespace troupe::reflection {

/// Returns a type's name as it is written in a schema, such as "Text", "List(Item)" or "Box(Item)".
std::string type_name(capnp::Type type);

/// Returns the type's name within its file, such as "Cart.Item".
std::string path_of(capnp::Schema type);
/// Formats the fields of a struct as a parameter list, such as "(user :Text, count :UInt32)".
std::string fields_text(capnp::StructSchema type);

/// Returns one line for each struct and enum that `roots` refer to, directly or indirectly, up to 200 lines.
/// Examples are "Item (name :Text)" and "Paper plain | lined". Wrappers and maps get no line of their own.
std::vector<std::string> types_text(const std::vector<capnp::StructSchema>& roots);
/// Returns example JSON with a placeholder or default value for each field, for a user to edit.
std::string example_json(capnp::StructSchema type);

}  // namespace troupe::reflection
