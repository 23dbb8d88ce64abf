// gRPC server reflection, with which tools such as grpcurl and Postman discover the exposed services.
//
// Source: "gRPC Server Reflection Protocol" in the gRPC repository.
#pragma once

#include <string_view>

#include <troupe/task.hpp>

#include "gateway/http/call_protocol.hpp"
#include "gateway/schema_cache.hpp"

namespace troupe::gateway {

/// Returns true for the method's path in version v1 or v1alpha, which have the same messages.
bool is_server_reflection(std::string_view path);

/// Responds to each query until the client ends the stream. The arguments must outlive the task.
task<> serve_server_reflection(http::client_request& request, call_protocol& protocol, schema_cache& schemas);

}  // namespace troupe::gateway
