// Maps schema types to the C++ types of generated code, and decides which types can be keys or stream items.
#pragma once

#include <cstdint>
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

/// Returns the C++ type of a number or Bool, and an empty string for any other kind of type.
std::string_view number_type(schema::Type::Which kind);

/// Returns true for a number, Bool or enum.
bool is_scalar(capnp::Type type);

/// Returns the C++ type of a zero-copy stub's argument, such as "std::uint64_t" or "::troupe::text_argument".
/// Returns an empty string if values of the type can only be set through a builder.
std::string argument_type(const node_names& names, schema::Type::Reader type);

/// Returns the C++ type of a zero-copy stream item, such as "::shop::Event" or
/// "::capnp::List<::capnp::Text>". Returns an empty string if the type cannot be streamed.
std::string item_type(const node_names& names, schema::Type::Reader type);

/// Returns true if both fields have the same type, and `can_be_key` accepts it.
bool have_same_key_type(const node_names& names, schema::Field::Reader left, schema::Field::Reader right);

/// Returns true if the field's type is the marker interface with this id, such as `wire::stream_id`.
bool is_marker(schema::Field::Reader field, std::uint64_t marker_id);

/// Returns true if the field has the type `Troupe.Stream`.
bool is_stream(schema::Field::Reader field);

/// Returns the `T` of a `Stream(T)` or `Error(T)` field, or nullopt if the type argument is missing.
/// REQUIRES: the field's type is an interface.
std::optional<schema::Type::Reader> marker_argument(schema::Field::Reader field);

}  // namespace troupe::capnpc
