// What the understudy and its callers both ask of a value.
#pragma once

#include <string_view>

#include <capnp/message.h>

#include <troupe/reflection/json.hpp>

namespace troupe::test {

/// What an answer consists of: the one item of a stream, or the results.
inline capnp::Type answer_type(const reflection::method_view& of) {
  return of.result_item_type.value_or(of.results);
}

/// Whether a program that takes `value` for a `type` reads what `meant` says in JSON.
inline bool reads_as(capnp::AnyPointer::Reader value, capnp::Type type, std::string_view meant) {
  capnp::MallocMessageBuilder message;
  auto expected = message.getRoot<capnp::AnyPointer>();
  const auto read = reflection::to_json_line(value, type);
  return read && reflection::fill_item(meant, type, expected) &&
         *read == *reflection::to_json_line(expected.asReader(), type);
}

}  // namespace troupe::test
