// Which C++ types generated code gives to types of a schema, and which of these can be what.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "names.hpp"

namespace troupe::capnpc {

/// What a type is called in a message, with its article.
std::string_view describe(schema::Type::Reader type);

/// An affinity key, or a position in a stream.
bool can_be_key(schema::Type::Reader type);

/// "std::uint64_t", "::troupe::text_argument"; empty for what can only be built in place.
std::string argument_type(const node_names& names, schema::Type::Reader type);

/// "::shop::Event", "::capnp::List<::capnp::Text>"; empty for what cannot be an item of a stream.
std::string item_type(const node_names& names, schema::Type::Reader type);

/// Whether it is of the type Troupe.Stream.
bool is_stream(schema::Field::Reader field);

/// What stands in the brackets of Stream(...); nothing where there are none. REQUIRES: is_stream.
std::optional<schema::Type::Reader> items_of(schema::Field::Reader field);

}  // namespace troupe::capnpc
