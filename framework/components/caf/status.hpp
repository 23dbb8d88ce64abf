// The conversion from the failure of a call to a `caf::error`. `troupe::to_call_error` is its inverse.
#pragma once

#include <string>

#include <caf/error.hpp>

#include <troupe/call_error.hpp>

namespace troupe::detail {

caf::error to_caf_error(call_error failure);

inline call_error make_call_error(code status, std::string message) {
  call_error failure;
  failure.code = status;
  failure.message = std::move(message);
  return failure;
}

inline call_error lost_promise_error() {
  return make_call_error(code::unavailable,
                         "the CAF actor exited, or discarded its response promise undelivered");
}
inline bool is_lost_promise(const call_error& failure) {
  return failure.target.empty() && failure.message == lost_promise_error().message;
}

}  // namespace troupe::detail
