// Reads the value of a struct that was imported from a .proto file. Only generated sources include this.
#pragma once

#include <capnp/schema.h>

#include <troupe/detail/values/codec.hpp>

namespace troupe::detail {

/// Calls `proto_layout::unknown_field_parser::parse`. REQUIRES: `type` is compiled into the program.
opaque_value parse_unknown_fields(capnp::AnyStruct::Reader source, capnp::StructSchema type,
                                  decode_budget& budget);

/// Like `read_fields`, but also reads the fields that an older program has kept among the unknown ones.
template <class T>
void read_imported_fields(capnp::AnyStruct::Reader source, T& value, decode_budget& budget) {
  const auto parsed = parse_unknown_fields(source, capnp::Schema::from<typename T::Reader::Reads>(), budget);
  read_fields(parsed ? parsed.reader().template getAs<capnp::AnyStruct>() : source, value, budget);
}

}  // namespace troupe::detail
