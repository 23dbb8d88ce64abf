// The set of methods that a replica implements, stored as ranges of keys. A method's key is its interface id
// plus its ordinal, so the keys of an interface are consecutive and take just two numbers in memory and in
// gossip.
//
// Keys can collide if two interface ids are close together, so the set is only a routing hint. If a replica
// wrongly appears to have a method, it returns UNIMPLEMENTED and the router tries another replica.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe {

struct method_set {
  /// The ranges of `key_of` values in the set, in ascending order. Each half-open range takes two elements:
  /// its begin and its end. Empty if the replica's methods are unknown.
  std::vector<std::uint64_t> bounds;

  static std::uint64_t key_of(method_id method) { return method.interface_id + method.ordinal; }

  /// The keys may be unsorted and may contain duplicates.
  static method_set from_keys(std::vector<std::uint64_t> keys);
  /// Returns true if the method with this key is known not to be in the set. REQUIRES: `is_valid()`.
  bool lacks(std::uint64_t key) const;
  bool is_valid() const;

  friend bool operator==(const method_set&, const method_set&) = default;
};

}  // namespace troupe
