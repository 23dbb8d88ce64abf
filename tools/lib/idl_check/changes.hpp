// What differs between two releases: services and methods here, what they carry in type_changes.hpp.
// framework/docs/upgrading.md has the rules for people, tests/end_to_end/cluster/interface_changes.txt as
// examples.
#pragma once

#include <vector>

#include <troupe/base/result.hpp>

#include "change.hpp"
#include "release.hpp"

namespace troupe::idl_check {

/// Each once, the worst first. Errors: invalid_argument, for a schema that makes no sense.
result<std::vector<change>> changes_between(const release& before, const release& after);

}  // namespace troupe::idl_check
