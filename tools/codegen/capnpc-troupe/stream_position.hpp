// Validates the two fields of a resumable stream: `$Troupe.resumeAfter` and `$Troupe.position`.
#pragma once

#include <functional>
#include <string>

#include "model.hpp"

namespace troupe::capnpc {

/// Sets `target.resume_after` and `target.position` if the method's stream is resumable. Passes a problem to
/// `report`, with the name of the parameter that has `$Troupe.resumeAfter`.
void read_stream_position(
    schema::Method::Reader proto, const capnp::SchemaLoader& loader, const node_names& names, method& target,
    const std::function<void(const char* parameter, const std::string& problem)>& report);

}  // namespace troupe::capnpc
