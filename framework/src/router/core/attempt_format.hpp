// What became of an attempt and why another one followed or not, in words: errors, `troupe explain` and logs
// say the same thing in the same way.
#pragma once

#include <span>
#include <string>

#include <troupe/router/core/call.hpp>
#include <troupe/rpc/idempotency.hpp>

namespace troupe::router {

/// "rejected, not executed: overloaded", "no response: connection lost after sending", "OK".
std::string outcome_text(const attempt_record& of);

/// Why one attempt was needed after `of`, or why none followed: "tried elsewhere: it was not executed", "not
/// repeated: it may have been executed, and the method is non-idempotent". `next` is the following attempt,
/// null after the last one.
std::string sequel_text(const attempt_record& of, const attempt_record* next, rpc::idempotency declared);

/// False only if every attempt was either never sent or rejected before its handler started.
bool may_have_executed(std::span<const attempt_record> attempts);

/// Adds a sentence to the error text of a call if one of its attempts has an unknown outcome, because the
/// text itself describes only how the call ended. An error from the handler of a read-only method is left as
/// it is: the other attempt cannot have changed anything.
void note_unknown_outcome(std::string& text, std::span<const attempt_record> attempts,
                          rpc::idempotency declared);

}  // namespace troupe::router
