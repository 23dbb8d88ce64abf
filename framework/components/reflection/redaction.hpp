// Redaction: copies parameters or results without the fields that are annotated with `$Troupe.secret`.
//
// Only fields that are known to be safe are copied (an allowlist). The copy therefore also omits fields from
// a newer schema and the content of `AnyPointer` fields, because either could contain secrets.
#pragma once

#include <cstddef>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/result.hpp>

namespace troupe::reflection {

/// Returns false if the field, its containing struct, its type or its list element type is annotated as
/// secret. Also returns false if the field holds untyped pointers or capabilities, or is
/// `wire::is_hidden`.
bool may_be_shown(capnp::StructSchema::Field field);

/// Copies a struct of the given `type`. Redacted fields have their default values in `target`. Time and
/// memory are bounded by `max_bytes`, even for malicious input. Fails with `invalid_argument` if `source` is
/// malformed or larger than about `max_bytes`, in which case `target` is partially filled.
result<void> copy_without_secrets(capnp::AnyPointer::Reader source, capnp::StructSchema type,
                                  capnp::AnyPointer::Builder target, std::size_t max_bytes);

}  // namespace troupe::reflection
