// Helpers for comparing values, shared by the scripted server and its callers in upgrade_test.cpp.
#pragma once

#include <string_view>

#include <capnp/message.h>

#include <troupe/reflection/json.hpp>

namespace troupe::test {

/// Returns the item type if `method` returns a stream, and its results type otherwise.
inline capnp::Type response_type(const reflection::method_view& method) {
  return method.result_item_type.value_or(method.results);
}

/// Returns true if `value`, decoded as `type`, equals `expected_json`.
inline bool reads_as(capnp::AnyPointer::Reader value, capnp::Type type, std::string_view expected_json) {
  capnp::MallocMessageBuilder message;
  auto expected = message.getRoot<capnp::AnyPointer>();
  const auto actual = reflection::to_json_line(value, type);
  return actual && reflection::fill_item(expected_json, type, expected) &&
         *actual == *reflection::to_json_line(expected.asReader(), type);
}

}  // namespace troupe::test
