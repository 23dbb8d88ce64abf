#include "caf/status.hpp"

#include <cstdint>
#include <utility>

#include <caf/sec.hpp>

#include <troupe/caf.hpp>

namespace troupe::detail {

/// The category of Troupe's errors. It has the values of `code`, which is too large for CAF.
enum class caf_status : std::uint8_t {};

std::string to_string(caf_status status) { return std::string(troupe::to_string(static_cast<code>(status))); }

template <class Inspector>
auto inspect(Inspector& inspector, caf_status& status) requires(TROUPE_CAF_VERSION >= 10000) {
  return inspector.apply([&] { return to_string(status); }, [](const std::string&) { return false; });
}

}  // namespace troupe::detail

CAF_BEGIN_TYPE_ID_BLOCK(troupe_errors, troupe::caf_adapter::error_types)
CAF_ADD_TYPE_ID(troupe_errors, (troupe::detail::caf_status))
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_errors, troupe::call_error)
CAF_END_TYPE_ID_BLOCK(troupe_errors)
TROUPE_CAF_ERROR_CODE_ENUM(troupe::detail::caf_status)

namespace troupe {

namespace {

[[maybe_unused]] const bool has_error_types = caf_adapter::register_types<caf::id_block::troupe_errors>();

}  // namespace

// The text comes first, so that CAF's own functions print it.
caf::error detail::to_caf_error(call_error failure) {
  if (failure.code == code::ok) failure.code = code::unknown;
  const auto status = static_cast<caf_status>(failure.code);
  auto text = failure.target.empty() ? failure.message : failure.explain();
  return caf_adapter::make_error(status, caf::make_message(std::move(text), std::move(failure)));
}

caf::error make_error(code status, std::string message, error_details details) {
  auto failure = detail::make_call_error(status, std::move(message));
  failure.details = std::move(details);
  failure.is_message_public = true;
  return detail::to_caf_error(std::move(failure));
}

call_error to_call_error(const caf::error& failure) {
  using detail::make_call_error;
  if (!failure) return make_call_error(code::ok, "");
  if (failure.context().match_elements<std::string, call_error>())
    return failure.context().get_as<call_error>(1);
  const auto description = caf_adapter::describe(failure);
  if (failure == caf::sec::request_receiver_down)
    return make_call_error(code::unavailable, "the CAF actor exited before it responded");
  if (caf_adapter::is_broken_promise(failure)) return detail::lost_promise_error();
  if (failure == caf::sec::request_timeout)
    return make_call_error(code::deadline_exceeded, "the CAF request timed out");
  if (failure == caf::sec::unexpected_message)
    return make_call_error(code::unimplemented,
                           "the CAF actor has no handler for the message; check the types of its arguments");
  if (failure == caf::sec::unexpected_response)
    return make_call_error(code::internal,
                           "the CAF actor's response does not have the expected types: " + description);
  if (failure == caf::sec::runtime_error) {  // CAF reports an uncaught exception like this, with its text.
    auto crash = make_call_error(code::internal, "the CAF actor failed: " + description);
    crash.has_exception_text = true;
    return crash;
  }
  return make_call_error(code::unknown, "the CAF actor responded with an error: " + description);
}

}  // namespace troupe
