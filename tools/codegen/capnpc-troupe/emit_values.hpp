// Formats value types as C++. framework/include/troupe/detail/values/traits.hpp explains the traits.
#pragma once

#include <string>

#include "value_model.hpp"

namespace troupe::capnpc {

/// Returns the definitions of the file's types, which belong into the file's namespace.
std::string emit_value_types(const value_file& file);
/// Returns the traits of the file's types, which belong into `troupe::detail`. `space` is the file's
/// namespace.
std::string emit_value_traits(const value_file& file, const std::string& space);
/// Emits the member functions that `emit_value_types` only declares.
std::string emit_value_members(const value_file& file);
/// Emits the functions that the traits only declare.
std::string emit_value_codecs(const value_file& file, const std::string& space);
/// Returns the `field_info` of a field, as a braced list.
std::string emit_field_info(const value_field& field);
/// Returns true if the value types need detail/values/recursion.hpp.
bool has_incomplete_members(const value_file& file);

}  // namespace troupe::capnpc
