// The identity of a method within a service.
#pragma once

#include <cstdint>

namespace troupe {

/// Both numbers are needed. An inherited method may have the same ordinal as another method of the service,
/// and different pairs may have the same sum.
struct method_id {
  std::uint64_t interface_id = 0;  // Cap'n Proto's id of the interface that declares the method
  std::uint16_t ordinal = 0;       // within that interface

  friend bool operator==(const method_id&, const method_id&) = default;
};

}  // namespace troupe
