#include "router/calls/attempt_format.hpp"

#include <algorithm>
#include <string_view>

#include "base/strings.hpp"
#include "router/calls/attempt.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

std::string reason_to_retry(rpc::attempt_outcome outcome, rpc::idempotency idempotency) {
  if (outcome == rpc::attempt_outcome::never_sent) return "the request was never sent";
  if (!rpc::may_have_executed(outcome)) return "the request was not executed";
  if (idempotency == rpc::idempotency::exactly_once) return "a virtual actor recognizes retries";
  return idempotency == rpc::idempotency::read_only ? "the method is read-only" : "the method is idempotent";
}

}  // namespace

std::string describe_outcome(const attempt_record& record) {
  std::string text(
      strings::enum_name(record.outcome, {"not sent", "redirected, not executed", "rejected, not executed",
                                          "no response", to_string(record.code)}));
  if (!record.note.empty()) text += ": " + record.note;
  return text;
}

std::string describe_next_step(const attempt_record& record, const attempt_record* next,
                               rpc::idempotency idempotency) {
  if (record.outcome == rpc::attempt_outcome::responded && !record.is_discarded)
    return "this response is the result of the call";
  if (next != nullptr && next->started < record.ended)
    return "hedged on another replica while waiting for a response";
  if (record.code == code::cancelled) return "the response is no longer needed";
  if (record.outcome == rpc::attempt_outcome::never_sent && record.code == code::resource_exhausted)
    return "not retried: the request is too large";
  if (is_rate_limited(record)) return "not retried: the caller has exceeded its rate limit";
  if (record.is_final) return "not retried: the rejection is final";
  if (next == nullptr)
    return rpc::may_have_executed(record.outcome) && !retry::may_overlap(idempotency)
               ? "not retried: the request may have been executed, and the method is non-idempotent"
               : "no further attempt: out of replicas, attempts, retry budget or time";
  if (record.outcome == rpc::attempt_outcome::redirected)
    return next->node == record.node
               ? "resent to the same replica: it reported a higher load than expected, but is still the best "
                 "choice"
               : "sent to another replica: this one reported a higher load than expected";
  const auto prefix =
      next->node == record.node ? "retried on the same replica: " : "retried on another replica: ";
  return prefix + reason_to_retry(record.outcome, idempotency);
}

bool may_have_executed(std::span<const attempt_record> attempts) {
  return std::ranges::any_of(attempts, rpc::may_have_executed, &attempt_record::outcome);
}

void append_unknown_outcome_warning(std::string& message, std::span<const attempt_record> attempts,
                                    rpc::idempotency idempotency) {
  constexpr std::string_view warning = "may or may not have been executed";
  const auto lost = std::ranges::find(attempts, rpc::attempt_outcome::lost, &attempt_record::outcome);
  if (lost == attempts.end() || message.find(warning) != std::string::npos) return;
  if (idempotency == rpc::idempotency::read_only &&
      std::ranges::count(attempts, rpc::attempt_outcome::responded, &attempt_record::outcome) > 0)
    return;
  if (!message.empty()) message += message.ends_with('.') ? " " : ". ";
  message += "The outcome of attempt " + std::to_string(lost - attempts.begin() + 1) +
             " is unknown, so the call " + std::string(warning) + ".";
}

}  // namespace troupe::router
