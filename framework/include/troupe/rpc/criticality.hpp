// Request criticality, the main input to load shedding: an overloaded replica rejects the least critical
// requests first. See framework/docs/guides/load-shedding.md.
//
// Source: Beyer et al., "Site Reliability Engineering" (2016), chapter 21, "Criticality".
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::rpc {

/// How important a call is; an overloaded replica rejects the least critical calls first. Set it with
/// `$Troupe.criticality` or `call::criticality`. Otherwise a call inherits the criticality of the request
/// being handled, or is `normal`. The numbers are part of the wire format.
enum class criticality : std::uint8_t {
  sheddable = 0,  // work that can be dropped or done later, such as prefetching and batch jobs
  normal = 1,
  critical = 2,  // work whose failure users notice immediately, such as a payment or a login
};

inline constexpr std::size_t criticality_count = 3;

/// Converts a number received from a peer. Unknown numbers become `normal`.
constexpr criticality criticality_from_wire(std::uint8_t number) {
  return number < criticality_count ? static_cast<criticality>(number) : criticality::normal;
}

std::string_view to_string(criticality value);

/// Distinguishes the first attempt of a call from its retries and hedges.
enum class attempt_kind : bool { first, subsequent };

}  // namespace troupe::rpc
