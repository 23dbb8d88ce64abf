// gRPC's standard health checking protocol, grpc.health.v1.Health. It reports the same readiness as /ready.
#pragma once

#include <string_view>

#include <troupe/task.hpp>

#include "gateway/http/call_protocol.hpp"
#include "monitoring/health_endpoints.hpp"

namespace troupe::gateway {

/// REQUIRES: `path` starts with `monitoring::grpc_health_prefix`. The arguments must outlive the task.
task<> serve_health_service(http::client_request& request, call_protocol& protocol, std::string_view path,
                            monitoring::health_endpoints& health);

}  // namespace troupe::gateway
