// gRPC's standard services. grpc.health.v1.Health reports the same readiness as /ready. With server
// reflection, tools such as grpcurl and Postman discover the exposed services.
//
// Sources: "gRPC Health Checking Protocol" and "gRPC Server Reflection Protocol" in the gRPC repository.
#pragma once

#include <string_view>

#include <troupe/task.hpp>

#include "gateway/http/call_protocol.hpp"
#include "gateway/schema_cache.hpp"
#include "monitoring/health_endpoints.hpp"

namespace troupe::gateway {

/// REQUIRES: `path` starts with `monitoring::grpc_health_prefix`. The arguments must outlive the task.
task<> serve_health_service(http::client_request& request, call_protocol& protocol, std::string_view path,
                            monitoring::health_endpoints& health);

/// Returns true for the path of server reflection in version v1 or v1alpha, which have the same messages.
bool is_server_reflection(std::string_view path);

/// Responds to each query until the client ends the stream. The arguments must outlive the task.
task<> serve_server_reflection(http::client_request& request, call_protocol& protocol, schema_cache& schemas);

}  // namespace troupe::gateway
