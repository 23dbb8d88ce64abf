// Converts between Python objects and Cap'n Proto values, through the same type tables as the gateway. The
// mapping is specified in framework/docs/guides/python.md.
#pragma once

#include <string_view>

#include <capnp/any.h>

#include <troupe/values.hpp>

#include "python/schema.hpp"

namespace troupe::python {

/// Converts `source`, which may be untrusted. Throws `kj::Exception` if it is malformed or exceeds `budget`.
/// REQUIRES: `type.is_pointer()`.
py::object read_value(schema& types, const type_entry& type, capnp::AnyPointer::Reader source,
                      detail::decode_budget& budget);

/// Raises TypeError or ValueError if `value` does not fit `type`. The message starts with `subject`, and
/// names the field. REQUIRES: `type.is_pointer()`.
void write_value(schema& types, const type_entry& type, py::handle value, capnp::AnyPointer::Builder target,
                 std::string_view subject);

}  // namespace troupe::python
