// Assigns the ordinals of a struct. Cap'n Proto places each field according to the fields with lower
// ordinals, so an import keeps all ordinals of the previous schema, and only appends.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <google/protobuf/descriptor.h>

#include "previous_schema.hpp"

namespace troupe::idl {

/// One ordinal of a struct. Ordinal 0 holds the unknown fields.
struct planned_slot : previous_slot {
  /// Null for ordinal 0, for the member `unset` of a oneof, and for a removed field.
  const google::protobuf::FieldDescriptor* field = nullptr;
  /// Set for the member `unset`, unless the oneof was removed.
  const google::protobuf::OneofDescriptor* declared_oneof = nullptr;
};

/// Returns the slots of `message` by ordinal, without their names. Throws `refused_import` for a group, and
/// for a change that would move or reinterpret a field of `previous`.
std::vector<planned_slot> plan_struct(const google::protobuf::Descriptor& message,
                                      const previous_struct& previous);

/// Returns the type of `field` in a schema. `name_of` returns the name of the message or enum that a field
/// holds.
std::string schema_type_of(
    const google::protobuf::FieldDescriptor& field,
    const std::function<std::string(const google::protobuf::FieldDescriptor&)>& name_of);

/// Returns true if the field gets `$Troupe.optional`.
inline bool is_optional(const google::protobuf::FieldDescriptor& field) {
  return field.has_presence() && field.real_containing_oneof() == nullptr;
}

/// Returns the end of the error message for a change that Cap'n Proto cannot follow.
inline std::string or_start_afresh() {
  return ", or import without the previous schema if you store no values of its types";
}

}  // namespace troupe::idl
