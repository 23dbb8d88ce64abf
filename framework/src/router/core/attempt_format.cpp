#include "router/core/attempt_format.hpp"

#include <algorithm>
#include <string_view>

#include "router/core/attempt.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

std::string reason_to_retry(retry::retry_decision decision, rpc::idempotency idempotency) {
  switch (decision) {
    case retry::retry_decision::always_free:
      return "the request was never sent";
    case retry::retry_decision::free_once:
      return "the request was not executed";
    case retry::retry_decision::from_budget:
      if (idempotency == rpc::idempotency::exactly_once) return "a virtual actor recognizes retries";
      return idempotency == rpc::idempotency::read_only ? "the method is read-only"
                                                        : "the method is idempotent";
    case retry::retry_decision::not_retryable:
    case retry::retry_decision::final_response:
      break;
  }
  return "";
}

std::string reason_not_to_retry(retry::retry_decision decision) {
  switch (decision) {
    case retry::retry_decision::always_free:
    case retry::retry_decision::free_once:
    case retry::retry_decision::from_budget:
      return "no further attempt: out of replicas, attempts, retry budget or time";
    case retry::retry_decision::not_retryable:
      return "not retried: the request may have been executed, and the method is non-idempotent";
    case retry::retry_decision::final_response:
      return "this response is the result of the call";
  }
  return "";
}

const attempt_record* find_by_outcome(std::span<const attempt_record> attempts,
                                      retry::attempt_outcome outcome) {
  const auto found = std::find_if(attempts.begin(), attempts.end(), [outcome](const attempt_record& attempt) {
    return attempt.outcome == outcome;
  });
  return found != attempts.end() ? &*found : nullptr;
}

}  // namespace

std::string describe_outcome(const attempt_record& record) {
  std::string text;
  switch (record.outcome) {
    case retry::attempt_outcome::never_sent:
      text = "not sent";
      break;
    case retry::attempt_outcome::redirected:
      text = "redirected, not executed";
      break;
    case retry::attempt_outcome::rejected:
      text = "rejected, not executed";
      break;
    case retry::attempt_outcome::lost:
      text = "no response";
      break;
    case retry::attempt_outcome::responded:
      text = to_string(record.code);
      break;
  }
  if (!record.note.empty()) text += ": " + record.note;
  return text;
}

std::string describe_next_step(const attempt_record& record, const attempt_record* next,
                               rpc::idempotency idempotency) {
  const auto decision = retry::decide(record.outcome, idempotency);
  const bool is_final = decision == retry::retry_decision::final_response;
  if (is_final) return reason_not_to_retry(decision);
  if (next != nullptr && next->started < record.ended)
    return "hedged on another replica while waiting for a response";
  if (record.code == code::cancelled) return "the response is no longer needed";
  if (record.outcome == retry::attempt_outcome::never_sent && record.code == code::resource_exhausted)
    return "not retried: the request is too large";
  if (is_rate_limited(record)) return "not retried: the caller has exceeded its rate limit";
  if (next == nullptr) return reason_not_to_retry(decision);
  if (record.outcome == retry::attempt_outcome::redirected)
    return next->node == record.node
               ? "resent to the same replica: it reported a higher load than expected, but is still the best "
                 "choice"
               : "sent to another replica: this one reported a higher load than expected";
  const auto prefix =
      next->node == record.node ? "retried on the same replica: " : "retried on another replica: ";
  return prefix + reason_to_retry(decision, idempotency);
}

bool may_have_executed(std::span<const attempt_record> attempts) {
  return find_by_outcome(attempts, retry::attempt_outcome::lost) != nullptr ||
         find_by_outcome(attempts, retry::attempt_outcome::responded) != nullptr;
}

void append_unknown_outcome_warning(std::string& message, std::span<const attempt_record> attempts,
                                    rpc::idempotency idempotency) {
  constexpr std::string_view warning = "may or may not have been executed";
  const auto* const lost = find_by_outcome(attempts, retry::attempt_outcome::lost);
  if (lost == nullptr || message.find(warning) != std::string::npos) return;
  if (idempotency == rpc::idempotency::read_only &&
      find_by_outcome(attempts, retry::attempt_outcome::responded) != nullptr)
    return;
  if (!message.empty()) message += message.ends_with('.') ? " " : ". ";
  message += "The outcome of attempt " + std::to_string(lost - attempts.data() + 1) +
             " is unknown, so the call " + std::string(warning) + ".";
}

}  // namespace troupe::router
