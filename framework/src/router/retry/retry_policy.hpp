// The retry policy: decides from an attempt's outcome and the method's idempotency whether a retry is safe.
// The retry budget, backoff and attempt limit can only delay or prevent a retry that this policy allows.
#pragma once

#include <cstdint>

#include <troupe/router/retry/attempt_outcome.hpp>
#include <troupe/rpc/idempotency.hpp>

namespace troupe::retry {

enum class retry_decision : std::uint8_t {
  /// The attempt was never sent, or a busy replica returned it unexecuted. Retry until the deadline, without
  /// using the retry budget.
  always_free,
  /// The replica rejected the attempt unexecuted. The call's first such retry is free, and later ones use the
  /// retry budget.
  free_once,
  from_budget,     // possibly executed, but the method is idempotent; the retry uses the budget
  not_retryable,   // possibly executed, and the method is non-idempotent; the call fails
  final_response,  // executed; the response is the result of the call
};

constexpr retry_decision decide(attempt_outcome outcome, rpc::idempotency idempotency) {
  switch (outcome) {
    case attempt_outcome::never_sent:
    case attempt_outcome::redirected:
      return retry_decision::always_free;
    case attempt_outcome::rejected:
      return retry_decision::free_once;
    case attempt_outcome::responded:
      return retry_decision::final_response;
    case attempt_outcome::lost:
      break;
  }
  switch (idempotency) {
    case rpc::idempotency::idempotent:
    case rpc::idempotency::read_only:
    case rpc::idempotency::exactly_once:
      return retry_decision::from_budget;
    case rpc::idempotency::none:
      break;
  }
  return retry_decision::not_retryable;  // also covers an unknown idempotency value received from a peer
}

/// Returns true if two attempts of one call may be in flight at the same time.
constexpr bool may_overlap(rpc::idempotency idempotency) {
  return decide(attempt_outcome::lost, idempotency) == retry_decision::from_budget;
}

}  // namespace troupe::retry
