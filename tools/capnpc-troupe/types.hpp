// Maps schema types to the C++ types of generated code, and decides which types can be keys or stream items.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "names.hpp"

namespace troupe::capnpc {

/// Describes a type for a diagnostic, such as "a list". Intended for types that `can_be_key` rejects.
std::string_view describe(schema::Type::Reader type);

/// Returns true if the type can be an affinity key or a stream position: an integer, Bool, enum, Text or
/// Data.
bool can_be_key(schema::Type::Reader type);

/// Returns the C++ type of a stub argument, such as "std::uint64_t" or "::troupe::text_argument". Returns an
/// empty string if values of the type can only be set through a builder.
std::string argument_type(const node_names& names, schema::Type::Reader type);

/// Returns the C++ type of a stream item, such as "::shop::Event" or "::capnp::List<::capnp::Text>". Returns
/// an empty string if the type cannot be streamed.
std::string item_type(const node_names& names, schema::Type::Reader type);

/// Returns true if the field has the type `Troupe.Stream`.
bool is_stream(schema::Field::Reader field);

/// Returns the `T` of a `Stream(T)` field, or nullopt if the type argument is missing. REQUIRES:
/// `is_stream(field)`.
std::optional<schema::Type::Reader> stream_type_argument(schema::Field::Reader field);

}  // namespace troupe::capnpc
