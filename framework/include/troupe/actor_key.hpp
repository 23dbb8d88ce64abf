// The key that identifies a virtual actor within its service. It is the value of the call's
// `$Troupe.affinityKey` parameter, and is passed to the actor's constructor.
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>

#include <capnp/blob.h>

namespace troupe {

struct actor_key {
  /// Calls with a longer key fail with INVALID_ARGUMENT.
  static constexpr std::size_t max_bytes = 1024;
  /// The key as a string. Text and Data keys are stored unchanged; integers, Bool and enums are written in
  /// decimal.
  std::string text;
};

// Converts an affinity key parameter to an `actor_key`. Generated code calls these overloads.

template <class T>
requires(std::is_integral_v<T> || std::is_enum_v<T>) actor_key actor_key_of(T key) {
  using widest = std::conditional_t<std::is_signed_v<T>, std::int64_t, std::uint64_t>;
  return {std::to_string(static_cast<widest>(key))};
}
inline actor_key actor_key_of(capnp::Text::Reader key) { return {{key.begin(), key.size()}}; }
inline actor_key actor_key_of(capnp::Data::Reader key) { return {{key.begin(), key.end()}}; }

}  // namespace troupe
