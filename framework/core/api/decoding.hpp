// Decodes a received message into a value, within the memory limit for untrusted input.
#pragma once

#include <cstddef>
#include <string_view>

#include <troupe/detail/api/calls.hpp>
#include <troupe/result.hpp>

#include "wire/kj_errors.hpp"

namespace troupe::detail {

/// Passes `source`, which is part of a message of `message_bytes`, to `read`. Returns the memory that the
/// value has allocated. Fails with `resource_exhausted` if the value is too large, and with `if_malformed` if
/// it does not match the schema. `subject` names the value in the error, as in "the results".
inline result<std::size_t> decode_received(capnp::AnyPointer::Reader source, std::size_t message_bytes,
                                           read_function read, std::string_view subject, code if_malformed) {
  decode_budget budget(message_bytes);
  try {
    read(source, budget);
  } catch (const kj::Exception& exception) {
    const bool is_too_large = exception.getType() == kj::Exception::Type::OVERLOADED;
    return error{is_too_large ? code::resource_exhausted : if_malformed,
                 "cannot decode " + std::string(subject) + ": " + wire::describe_exception(exception)};
  }
  return budget.used();
}

}  // namespace troupe::detail
