// Reads a method's `google.api.http` option. Source: google/api/http.proto.
#pragma once

#include <string>

#include <google/protobuf/descriptor.h>

namespace troupe::idl {

/// Returns the option's routes in the syntax of `$Troupe.http`, or an empty string if the method has none.
/// The result needs no escapes in a schema.
std::string http_routes_of(const google::protobuf::MethodDescriptor& method);

}  // namespace troupe::idl
