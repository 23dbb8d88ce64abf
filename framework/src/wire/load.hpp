// The codec for the load report in replies and load responses. `Load` in idl/troupe/call.capnp is the
// specification.
#pragma once

#include <troupe/call.capnp.h>
#include <troupe/detail/rpc/load_report.hpp>

namespace troupe::wire {

/// Encodes `report`. Durations are written in microseconds and saturate at 2^32 - 1. The age of the report
/// itself is not transmitted.
void write(idl::Load::Builder builder, const rpc::load_report& report);
rpc::load_report read(idl::Load::Reader reader);

}  // namespace troupe::wire
