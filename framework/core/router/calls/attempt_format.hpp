// Human-readable descriptions of an attempt's outcome and of the retry decision that followed. Errors, logs
// and `troupe explain` all use these functions, so that their wording matches.
#pragma once

#include <span>
#include <string>

#include <troupe/method_traits.hpp>

#include "router/calls/call.hpp"

namespace troupe::router {

/// Describes the outcome of an attempt, for example "OK" or "rejected, not executed: overloaded".
std::string describe_outcome(const attempt_record& record);

/// Explains why the call was or was not retried after `record`, for example "retried on another replica: the
/// request was not executed". `next` is the following attempt, or null if `record` is the last one.
std::string describe_next_step(const attempt_record& record, const attempt_record* next,
                               rpc::idempotency idempotency);

/// Returns true if a handler may have run for any of the attempts. That is the case if an attempt received
/// the handler's response, or was sent but got no response.
bool may_have_executed(std::span<const attempt_record> attempts);

/// Appends a warning to a failed call's error `message` if one of the attempts may have been executed without
/// a response. The warning is omitted if the method is read-only and the error came from its handler, because
/// the lost attempt cannot have modified anything.
void append_unknown_outcome_warning(std::string& message, std::span<const attempt_record> attempts,
                                    rpc::idempotency idempotency);

}  // namespace troupe::router
