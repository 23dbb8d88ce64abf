// The outcome of one attempt of a call. Together with the method's idempotency, it determines whether a retry
// is safe. See framework/docs/guides/retries.md.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::retry {

/// How far an attempt got.
enum class attempt_outcome : std::uint8_t {
  never_sent,  // the request never left this node
  redirected,  // returned unexecuted because the replica's queue was longer than the router expected
  rejected,    // not executed: the replica was overloaded or unavailable, or the request expired
  lost,        // sent, but no response will arrive; the request may have been executed
  responded,   // executed, with a result or an application error; never retried
};

std::string_view to_string(attempt_outcome value);

}  // namespace troupe::retry
