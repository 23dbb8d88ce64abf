// Runs Cap'n Proto's own C++ generator for the Readers and Builders.
//
// Value types take the names that capnpc-c++ would give to its classes. This plugin therefore passes it a
// request in which each file with value types declares the nested namespace `zero_copy`.
#pragma once

#include <capnp/schema.capnp.h>

#include <troupe/result.hpp>

namespace troupe::capnpc {

/// Writes NAME.capnp.h and NAME.capnp.c++ for each requested file. `capnpc-c++` must be on the PATH.
result<void> generate_capnp_classes(capnp::schema::CodeGeneratorRequest::Reader request);

}  // namespace troupe::capnpc
