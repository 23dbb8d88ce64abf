// Finds a handler's write that `update_old_fields` has overwritten, which would otherwise be lost silently.
// See framework/docs/guides/stored-data.md.
#pragma once

#include <string>

#include <capnp/schema.h>

#include "virtual_actors/records/flat_struct.hpp"

namespace troupe::virtual_actors {

/// Returns the path of a field that changes from `before` to `written`, and again from there to `updated`.
/// Returns an empty string if there is none.
///
/// Two things that correct handlers do are ignored: resetting a field to its default, as an assignment of the
/// whole state does, and changing the items of a list of structs, which may have moved.
std::string find_overwritten_field(capnp::StructSchema type, const flat_struct& before,
                                   const flat_struct& written, const flat_struct& updated);

}  // namespace troupe::virtual_actors
