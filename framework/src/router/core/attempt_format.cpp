#include "router/core/attempt_format.hpp"

#include <algorithm>
#include <string_view>

#include "router/retry/retry_policy.hpp"

namespace troupe::router {

namespace {

std::string reason_to_repeat(retry::retry_decision by, rpc::idempotency declared) {
  switch (by) {
    case retry::retry_decision::at_once:
      return "it was never sent";
    case retry::retry_decision::free_once:
      return "it was not executed";
    case retry::retry_decision::from_budget:
      return declared == rpc::idempotency::read_only ? "the method changes nothing"
                                                     : "the method is idempotent";
    case retry::retry_decision::not_repeatable:
    case retry::retry_decision::final_answer:
      break;
  }
  return "";
}

std::string reason_to_end(retry::retry_decision by) {
  switch (by) {
    case retry::retry_decision::at_once:
    case retry::retry_decision::free_once:
    case retry::retry_decision::from_budget:
      return "not repeated: replicas, attempts, budget or time were used up";
    case retry::retry_decision::not_repeatable:
      return "not repeated: it may have been executed, and the method is non-idempotent";
    case retry::retry_decision::final_answer:
      return "its answer is the call's";
  }
  return "";
}

const attempt_record* find_fate(std::span<const attempt_record> attempts, retry::attempt_outcome fate) {
  const auto found = std::find_if(attempts.begin(), attempts.end(),
                                  [fate](const attempt_record& attempt) { return attempt.outcome == fate; });
  return found != attempts.end() ? &*found : nullptr;
}

}  // namespace

std::string outcome_text(const attempt_record& of) {
  std::string text;
  switch (of.outcome) {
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
      text = to_string(of.code);
      break;
  }
  if (!of.note.empty()) text += ": " + of.note;
  return text;
}

std::string sequel_text(const attempt_record& of, const attempt_record* next, rpc::idempotency declared) {
  const auto verdict = retry::decide(of.outcome, declared);
  const bool final = verdict == retry::retry_decision::final_answer;
  if (final) return reason_to_end(verdict);
  if (next != nullptr && next->started < of.ended)
    return "a backup was started elsewhere while it did not answer";
  if (of.code == code::cancelled) return "nobody waits for it any more";
  if (next == nullptr) return reason_to_end(verdict);
  if (of.outcome == retry::attempt_outcome::redirected)
    return next->node == of.node ? "let in there: by its news it is still the best"
                                 : "sent elsewhere: by its news another replica is the better one";
  const auto where = next->node == of.node ? "tried again there: " : "tried elsewhere: ";
  return where + reason_to_repeat(verdict, declared);
}

bool may_have_executed(std::span<const attempt_record> attempts) {
  return find_fate(attempts, retry::attempt_outcome::lost) != nullptr ||
         find_fate(attempts, retry::attempt_outcome::responded) != nullptr;
}

void note_unknown_outcome(std::string& text, std::span<const attempt_record> attempts,
                          rpc::idempotency declared) {
  constexpr std::string_view warning = "may or may not have been executed";
  const auto* const lost = find_fate(attempts, retry::attempt_outcome::lost);
  if (lost == nullptr || text.find(warning) != std::string::npos) return;
  if (declared == rpc::idempotency::read_only &&
      find_fate(attempts, retry::attempt_outcome::responded) != nullptr)
    return;
  if (!text.empty()) text += text.ends_with('.') ? " " : ". ";
  text += "The outcome of attempt " + std::to_string(lost - attempts.data() + 1) +
          " is unknown, so the call " + std::string(warning) + ".";
}

}  // namespace troupe::router
