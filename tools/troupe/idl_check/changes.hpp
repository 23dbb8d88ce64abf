// Detects breaking changes between two releases of a schema, for `troupe idl check`.
//
// This file compares services and methods; type_changes.hpp compares their parameter and result types, and
// protobuf_changes.hpp their mapping to Protocol Buffers. The rules are explained in
// framework/docs/guides/schema-evolution.md, and tests/end_to_end/cluster/interface_changes.txt has examples.
#pragma once

#include <vector>

#include <troupe/result.hpp>

#include "release.hpp"
#include "wire/schemas/schema_change.hpp"

namespace troupe::idl_check {

/// Compares two releases of a schema and returns each change once, most severe first. Fails with
/// `invalid_argument` if a schema is malformed.
result<std::vector<change>> changes_between(const release& before, const release& after);

/// Returns the changes that `after` makes to the data that a store keeps under `name`.
std::vector<change> changes_to_store(const std::string& name, const reflection::schema_history& history,
                                     const release& after);
/// Returns the change that leaves the stored actors of `service` without a host.
change orphaned_actors(const std::string& service);

}  // namespace troupe::idl_check
