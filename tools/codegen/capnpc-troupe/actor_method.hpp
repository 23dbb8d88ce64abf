// The rules for the methods of a `$Troupe.virtualActor` interface.
#pragma once

#include <string>
#include <vector>

#include "model.hpp"
#include "reflection/fields/marked_field.hpp"

namespace troupe::capnpc {

/// Returns each rule that `entry`, a method of `service`, violates, in the form "PROBLEM; REMEDY".
std::vector<std::string> check_actor_method(const service_interface& service, const method& entry);

/// Records how the method `entry` of a virtual actor receives its `key`.
void read_actor_key(const reflection::marked_field& key, const value_names& names, method& entry,
                    service_interface& service);

}  // namespace troupe::capnpc
