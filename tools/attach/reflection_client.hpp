// Fetches a gRPC server's .proto files by server reflection.
//
// Source: grpc/reflection/v1/reflection.proto in grpc-proto. Version v1alpha has the same messages.
#pragma once

#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/task.hpp>

#include "grpc_call.hpp"
#include "service_schema.hpp"

namespace troupe::attach {

/// Fetches the services for which `is_selected` is true. Fails with `unimplemented` if the server has no
/// reflection, and otherwise with the status of the call that failed. The arguments must outlive the task.
task<result<reflected_files>> fetch_by_reflection(upstream& server, const options& config);

}  // namespace troupe::attach
