// Validates the use of `$Troupe.optional`, `$Troupe.wrapper` and `Troupe.Map`.
#pragma once

#include <capnp/schema.h>

#include "value_names.hpp"

namespace troupe::capnpc {

/// Reports each rule that `type`, or one of its fields, breaks. Does not look into groups.
void check_standard_forms(capnp::StructSchema type, const value_names& names, const problem_sink& report);

}  // namespace troupe::capnpc
