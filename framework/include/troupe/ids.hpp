// Strongly typed identifiers for nodes, calls, attempts and methods, and the stable hash from which node ids
// and affinity keys are derived. Each id is a distinct type, so that a call id cannot be passed where an
// attempt id is expected.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// A 64-bit identifier. `Tag` only distinguishes the types. The value 0 means "not set" and converts to
/// false.
template <class Tag>
struct strong_id {
  std::uint64_t value = 0;

  constexpr explicit operator bool() const { return value != 0; }
  friend constexpr auto operator<=>(const strong_id&, const strong_id&) = default;
};

/// Identifies a node across restarts. By default it is a hash of the cluster name and the node name.
using node_id = strong_id<struct node_id_tag>;

/// Distinguishes the successive runs of a node's process. The value is the wall-clock start time in
/// microseconds, so it increases with each restart. The cluster treats the run with the highest epoch as
/// current.
using epoch = strong_id<struct epoch_tag>;

/// Identifies a call. It is unique within the calling process, and all attempts of the call share it.
using call_id = strong_id<struct call_id_tag>;

/// Identifies one attempt to send a call to a replica. It is unique within the calling process.
using attempt_id = strong_id<struct attempt_id_tag>;

/// Identifies one process instance of one node in the cluster.
struct identity {
  node_id node;
  troupe::epoch epoch;

  friend constexpr auto operator<=>(const identity&, const identity&) = default;
};

/// Returns the id of the node called `name` in `cluster`. The id is never 0.
node_id node_id_of(std::string_view cluster, std::string_view name);

/// Formats `value` as 16 hexadecimal digits.
std::string to_hex(std::uint64_t value);

/// Returns the name under which a call appears in logs, in errors and on the command line, such as
/// "0f3c91d2a7b4e865-1000001". It consists of `caller_tag(caller)` and the call id, both in hexadecimal, and
/// is unique in the cluster, even across restarts.
std::string call_name(const identity& caller, call_id call);
/// The parts of a call name. `caller` is the `caller_tag` of the calling process.
struct named_call {
  std::uint64_t caller = 0;
  call_id call;
};
/// Returns a 64-bit hash that identifies one run of the calling process. It covers the node id and the epoch,
/// which changes with each restart.
std::uint64_t caller_tag(const identity& caller);
/// Parses the output of `call_name`. Returns `std::nullopt` if `text` is malformed.
std::optional<named_call> parse_call_name(std::string_view text);

/// Identifies a method. The ordinal alone is ambiguous, because an inherited method may have the same ordinal
/// as another method of the service. The sum of the two fields is not unique either.
struct method_id {
  std::uint64_t interface_id = 0;  // Cap'n Proto id of the interface that declares the method
  std::uint16_t ordinal = 0;       // the method's ordinal in that interface

  friend bool operator==(const method_id&, const method_id&) = default;
};

/// Returns the XXH3-64 hash of the bytes. The result is the same on every machine and in every Troupe
/// version. It is not a cryptographic hash.
std::uint64_t hash_of(const void* data, std::size_t size, std::uint64_t seed = 0);

inline std::uint64_t hash_of(std::string_view text, std::uint64_t seed = 0) {
  return hash_of(text.data(), text.size(), seed);
}

/// Deleted because `hash_of("abc", seed)` would treat the seed as a size. Wrap the literal in
/// `std::string_view`.
template <std::size_t N>
std::uint64_t hash_of(const char (&literal)[N], std::uint64_t seed) = delete;

/// Hashes an integer with the splitmix64 finalizer. The mapping is bijective.
constexpr std::uint64_t mix(std::uint64_t x) {
  x ^= x >> 30;
  x *= 0xbf58476d1ce4e5b9ULL;
  x ^= x >> 27;
  x *= 0x94d049bb133111ebULL;
  return x ^ (x >> 31);
}

}  // namespace troupe

/// @cond
template <class Tag>
struct std::hash<troupe::strong_id<Tag>> {
  std::size_t operator()(const troupe::strong_id<Tag>& id) const noexcept {
    return static_cast<std::size_t>(id.value * 0x9e3779b97f4a7c15ULL >> 1);
  }
};
/// @endcond
