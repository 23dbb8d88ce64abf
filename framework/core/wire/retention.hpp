// Reads `$Troupe.retention`, for the code generator and for the comparison of schemas.
#pragma once

#include <cstdint>

#include <capnp/schema.h>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::wire {

/// The limits of a `StateLog`. 0 means no limit.
struct retention_limits {
  std::uint64_t max_items = 0, max_bytes = 0;
  duration max_age{0};
};

/// Returns no limits if `field` lacks the annotation, and `invalid_argument` if its `maxAge` is malformed.
/// Throws `kj::Exception` if the schema message is malformed.
result<retention_limits> read_retention(capnp::StructSchema::Field field);

/// Returns true if `after` has a limit that `before` lacks or sets higher, or if either is malformed.
bool lowers_retention(capnp::StructSchema::Field before, capnp::StructSchema::Field after);

}  // namespace troupe::wire
