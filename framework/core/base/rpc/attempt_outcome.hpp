// How far one attempt of a call got, and so whether it was executed. `retry::decide` determines whether it
// may be retried. See framework/docs/guides/retries.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/strings.hpp"

namespace troupe::rpc {

/// The server reports all values except `never_sent`. The numbers are part of the wire format.
enum class attempt_outcome : std::uint8_t {
  never_sent,  // the request never left this node
  redirected,  // not executed: the replica is busier than expected, or does not own the virtual actor
  rejected,    // not executed: the replica is overloaded or unavailable, or the request expired or was denied
  lost,        // unknown: the connection broke, or the handler was stopped before it responded
  responded,   // executed, with a result or an application error
};

constexpr bool may_have_executed(attempt_outcome outcome) { return outcome >= attempt_outcome::lost; }

constexpr std::string_view to_string(attempt_outcome value) {
  return strings::enum_name(value, {"never sent", "redirected, not executed", "rejected, not executed",
                                    "lost after sending", "responded"});
}

}  // namespace troupe::rpc
