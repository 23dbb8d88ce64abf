// What a virtual actor is found by: the affinity key of its methods.
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>

#include <capnp/blob.h>

namespace troupe {

struct actor_key {
  /// A call with a longer one fails as INVALID_ARGUMENT.
  static constexpr std::size_t max_bytes = 1024;
  /// Text and Data as they are; integers, Bool and enums as their decimal number.
  std::string text;
};

// For generated code.

template <class T>
requires(std::is_integral_v<T> || std::is_enum_v<T>) actor_key actor_key_of(T key) {
  using widest = std::conditional_t<std::is_signed_v<T>, std::int64_t, std::uint64_t>;
  return {std::to_string(static_cast<widest>(key))};
}
inline actor_key actor_key_of(capnp::Text::Reader key) { return {{key.begin(), key.size()}}; }
inline actor_key actor_key_of(capnp::Data::Reader key) { return {{key.begin(), key.end()}}; }

}  // namespace troupe
