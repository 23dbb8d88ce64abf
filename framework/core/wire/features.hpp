// Feature negotiation for the wire protocol, which lets different releases interoperate.
//
// During the handshake, each side lists the optional features that it supports, and the connection uses those
// that are in both lists. `Feature` in idl/troupe/call.capnp is the specification. To add a feature, see
// framework/docs/internals/wire-format.md.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>

namespace troupe::wire {

/// The numeric values are part of the wire format and must not change.
enum class feature : std::uint16_t {
  test = 0,  // Has no effect. It lets tests exercise the negotiation.
};
/// The name of each feature, by its number.
inline constexpr std::array feature_names{"test"};
inline constexpr std::uint16_t feature_count = feature_names.size();

/// A set of features. `a & b` is the intersection of two sets.
class feature_set {
 public:
  constexpr feature_set() = default;
  constexpr feature_set(std::initializer_list<feature> features) {
    for (const feature value : features) bits_ |= bit(value);
  }
  /// The features that this release supports.
  static constexpr feature_set all() { return feature_set((std::uint64_t{1} << feature_count) - 1); }

  constexpr bool has(feature value) const { return (bits_ & bit(value)) != 0; }
  constexpr feature_set with(feature value) const { return feature_set(bits_ | bit(value)); }
  friend constexpr feature_set operator&(feature_set a, feature_set b) {
    return feature_set(a.bits_ & b.bits_);
  }
  friend constexpr bool operator==(feature_set, feature_set) = default;

 private:
  explicit constexpr feature_set(std::uint64_t bits) : bits_(bits) {}
  static constexpr std::uint64_t bit(feature value) {
    return std::uint64_t{1} << static_cast<unsigned>(value);
  }

  std::uint64_t bits_ = 0;
};

/// Returns the features' names separated by commas, or "none" for the empty set.
inline std::string to_string(feature_set features) {
  std::string text;
  for (std::uint16_t number = 0; number < feature_count; ++number)
    if (features.has(static_cast<feature>(number)))
      text.append(text.empty() ? "" : ", ").append(feature_names[number]);
  return text.empty() ? "none" : text;
}

}  // namespace troupe::wire
