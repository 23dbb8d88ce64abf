// The readiness probe for Kubernetes over gRPC: grpc.health.v1.Health/Check for the service name "/ready".
//
// It has the same condition as GET /ready. The kubelet discards the body of a failed HTTP probe, but copies
// the message of a gRPC error into the pod's events. So this probe fails with UNAVAILABLE and the reason,
// instead of returning NOT_SERVING. Its messages are constants, so it needs neither protobuf nor the gateway.
//
// Source: "gRPC Health Checking Protocol" in the gRPC repository.
#pragma once

#include <string_view>

#include <troupe/task.hpp>

#include "http/port/client_request.hpp"
#include "monitoring/health_endpoints.hpp"

namespace troupe::monitoring {

/// Returns true if `request` is this probe. May wait for the request's body, but does not consume it.
task<bool> is_grpc_probe(http::client_request& request, std::string_view path);

/// REQUIRES: `is_grpc_probe` has returned true. The arguments must outlive the task.
task<> serve_grpc_probe(http::client_request& request, health_endpoints& health);

}  // namespace troupe::monitoring
