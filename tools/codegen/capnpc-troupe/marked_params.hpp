// Reads and validates the parameters of a method that have `$Troupe.affinityKey` or `$Troupe.cost`.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "model.hpp"
#include "names.hpp"
#include "reflection/fields/marked_field.hpp"

namespace troupe::capnpc {

/// Receives the path of a parameter, and a problem with it.
using param_reporter = std::function<void(const std::string& path, const std::string& problem)>;

/// These store the first of the `marked` fields in `target`, if there is one.
void read_affinity(const std::vector<reflection::marked_field>& marked, const node_names& names,
                   method& target, const param_reporter& report);
void read_cost(const std::vector<reflection::marked_field>& marked, method& target,
               const param_reporter& report);

}  // namespace troupe::capnpc
