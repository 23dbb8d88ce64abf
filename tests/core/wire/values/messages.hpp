// Helpers that create and convert messages in Cap'n Proto's standard framing.
#pragma once

#include <string>

#include <capnp/message.h>
#include <capnp/serialize.h>

#include <troupe/values.hpp>

/// Returns the message whose root pointer `build` has set.
std::string build_message(const auto& build) {
  capnp::MallocMessageBuilder message;
  build(message.getRoot<capnp::AnyPointer>());
  const auto words = capnp::messageToFlatArray(message);
  return {words.asChars().begin(), words.asChars().size()};
}

/// Encodes `value` and decodes it as a `Target`, which is the same type or another version of it.
template <class Target>
Target convert(const auto& value) {
  return troupe::from_message<Target>(troupe::to_message(value));
}
