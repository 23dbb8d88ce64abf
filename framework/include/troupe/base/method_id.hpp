// The identity of a method within a service.
#pragma once

#include <cstdint>

namespace troupe {

/// Identifies a method. The ordinal alone is ambiguous, because an inherited method may have the same ordinal
/// as another method of the service. The sum of the two fields is not unique either.
struct method_id {
  std::uint64_t interface_id = 0;  // Cap'n Proto id of the interface that declares the method
  std::uint16_t ordinal = 0;       // the method's ordinal in that interface

  friend bool operator==(const method_id&, const method_id&) = default;
};

}  // namespace troupe
