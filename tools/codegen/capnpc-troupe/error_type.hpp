// Reads and validates the typed error of a method: its result of type `Troupe.Error(T)`.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "capabilities.hpp"
#include "names.hpp"

namespace troupe::capnpc {

/// Returns true if the field has the type `Troupe.Error`.
bool is_error(schema::Field::Reader field);

/// Returns the id of the error struct that `results` declares, or 0 if it declares none. Calls `report` with
/// the name of the result and a message for each problem.
std::uint64_t read_error_type(schema::Node::Reader results, const node_names& names,
                              capability_search& capabilities,
                              const std::function<void(const char*, const std::string&)>& report);

}  // namespace troupe::capnpc
