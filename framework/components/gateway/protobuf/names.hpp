// The names in a .proto file: their style, and the resolution of collisions. The rules are in the section
// "Names" of framework/docs/reference/protobuf-mapping.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema.h>

#include "gateway/protobuf/proto_file.hpp"

namespace troupe::protobuf {

/// Returns true if `text` is an identifier in the protobuf language.
bool is_identifier(std::string_view text);
/// Converts "httpURLPath" to "http_url_path".
std::string to_snake_case(std::string_view name);
/// Returns `name` with its first letter in uppercase.
std::string capitalize(std::string name);
/// Returns the JSON name that protobuf derives from a field name: "userId" for "user_id".
std::string default_json_name(std::string_view field_name);
/// Returns the name of the enclosing scope, or an empty string for a top-level name.
std::string scope_of(const std::string& name);

/// The name that a type gets unless it collides with another.
struct proposed_name {
  proto_type* type;
  std::string name;
  /// Distinguishes types that have the same `name`. It depends only on Cap'n Proto ids.
  std::uint32_t fingerprint = 0;
  /// For a group, the message that contains it. `name` is then relative to that message.
  const proto_type* parent = nullptr;
};

/// Proposes a name within the message `scope` for `type`, which stands for a struct, an enum, a list or Void.
proposed_name propose_name(proto_type& type, capnp::Type source, const std::string& scope);
/// Proposes a name for `type`, which stands for the group `field` of `parent`.
proposed_name propose_group_name(proto_type& type, capnp::StructSchema::Field field,
                                 const proto_type& parent);

/// Names the fields, the map entries and the oneof of a message. REQUIRES: the fields are sorted by number,
/// and `name_types` has run.
void name_fields(proto_type& message);

/// Names the types of `file` and the values of its enums, and arranges the types in a tree. Adds an empty
/// message for each enclosing scope that is not a type of the file. REQUIRES: a group follows its parent in
/// `proposals`.
void name_types(proto_file& file, const std::vector<proposed_name>& proposals);

}  // namespace troupe::protobuf
