#include "gateway/error_filter.hpp"

#include <utility>

#include <troupe/principal.hpp>

#include "base/escape.hpp"

namespace troupe::gateway {

namespace {

/// Returns the message that replaces a hidden one.
const char* generic_message(code status) {
  switch (status) {
    case code::cancelled:
      return "the call was cancelled";
    case code::deadline_exceeded:
      return "the call timed out";
    case code::permission_denied:
      return "permission denied";
    case code::unauthenticated:
      return "valid credentials are required";
    case code::resource_exhausted:
      return "the service is overloaded, or the call exceeded a limit";
    case code::unavailable:
      return "the service is unavailable";
    case code::unimplemented:
      return "the method is not implemented";
    case code::internal:
      return "internal error";
    default:
      return "the call failed";
  }
}

}  // namespace

error_filter::error_filter(const options& config, std::string_view principal, const logger& log) {
  const bool is_operator = kind_of(principal) == principal_kind::human_operator;
  if (config.error_detail != error_detail_level::full && !is_operator) log_ = &log;
}

call_error error_filter::apply(call_error failure) const {
  if (log_ == nullptr) return failure;
  if (failure.is_message_public) {
    failure.attempts.clear();
    failure.hint.clear();
    return failure;
  }
  // A denial is an ordinary outcome, and the node that decided it has logged it. A typed error is part of
  // the method's contract.
  if (failure.code != code::permission_denied && failure.code != code::unauthenticated && !failure.details)
    (*log_)(escape_log_entry(failure.explain()));
  call_error minimal;
  minimal.code = failure.code;
  minimal.message = generic_message(failure.code);
  minimal.target = std::move(failure.target);
  minimal.call_id = std::move(failure.call_id);
  minimal.may_have_executed = failure.may_have_executed;
  minimal.details = std::move(failure.details);
  minimal.retry_after = failure.retry_after;
  return minimal;
}

error error_filter::apply(error failure) const {
  if (log_ == nullptr) return failure;
  (*log_)(escape_log_entry(failure.describe()));
  return {failure.code, generic_message(failure.code)};
}

}  // namespace troupe::gateway
