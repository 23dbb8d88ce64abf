// The rules for the methods of a `$Troupe.virtualActor` interface.
#pragma once

#include <string>
#include <vector>

#include "model.hpp"

namespace troupe::capnpc {

/// Returns each rule that `entry`, a method of `service`, violates, in the form "PROBLEM; REMEDY".
std::vector<std::string> check_actor_method(const service_interface& service, const method& entry);

}  // namespace troupe::capnpc
