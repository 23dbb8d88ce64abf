// Describes an exception thrown by user code, for log lines and error messages.
#pragma once

#include <exception>
#include <string>

#include <troupe/application_error.hpp>

namespace troupe {

/// A `framework_error` whose message quotes another exception. If it ends a handler, the message is logged,
/// and reaches only the callers that may read exceptions.
class private_error : public framework_error {
 public:
  using framework_error::framework_error;
};

/// Returns a phrase such as "threw an exception: out of range", to be appended to the name of the code that
/// threw. Must be called inside a `catch` block.
inline std::string describe_current_exception() {
  try {
    throw;
  } catch (const std::exception& exception) {
    return std::string("threw an exception: ") + exception.what();
  } catch (const operation_cancelled& cancellation) {
    return std::string("threw an exception: ") + cancellation.what();
  } catch (...) {
    return "threw an exception that does not derive from std::exception";
  }
}

}  // namespace troupe
