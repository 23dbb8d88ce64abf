// Turns the default values and constants of a schema into C++ expressions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "value_names.hpp"

namespace troupe::capnpc {

/// Returns the bits of a number, Bool or enum as Cap'n Proto stores them. Returns 0 for any other value.
std::uint64_t bits_of(schema::Value::Reader value);

/// Returns the encoded size of a Text, Data, list or struct. Returns 0 if it is empty or null, or a scalar.
std::size_t pointer_bytes_of(schema::Value::Reader value);

/// Returns the arguments that construct a string or a view from `bytes`, in parentheses.
std::string sized_literal(std::string_view bytes);

/// Returns an expression for `value`, which has the type `type`.
std::string literal_of(schema::Value::Reader value, capnp::Type type, const value_names& names);

}  // namespace troupe::capnpc
