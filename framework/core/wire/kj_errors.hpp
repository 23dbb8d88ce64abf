// Converts the exceptions that Cap'n Proto throws for malformed messages into errors.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <kj/exception.h>

#include <troupe/result.hpp>

namespace troupe::wire {

/// Returns a user-facing description of a KJ exception. It omits KJ's assertion details, and refers to limits
/// by their option names.
std::string describe_exception(const kj::Exception& exception);

/// Returns `invalid_argument` with the message "<context>: <reason>".
error error_of(std::string_view context, const kj::Exception& exception);

/// Runs `read`. If it throws a `kj::Exception`, returns its `error_of`.
template <class Read>
result<void> catch_kj_errors(std::string_view context, Read&& read) {
  try {
    std::forward<Read>(read)();
    return {};
  } catch (const kj::Exception& exception) {
    return error_of(context, exception);
  }
}

/// Like `catch_kj_errors`, but also returns the result of `read`, which is a `Value` or a `result<Value>`.
template <class Value, class Read>
result<Value> try_read(std::string_view context, Read&& read) {
  try {
    return std::forward<Read>(read)();
  } catch (const kj::Exception& exception) {
    return error_of(context, exception);
  }
}

}  // namespace troupe::wire
