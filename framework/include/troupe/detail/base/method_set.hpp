// Which methods a replica has. A method's key is its interface's id plus its ordinal, so the keys of an
// interface follow each other: however many methods it has, they are two numbers here, and in gossip.
//
// Two methods have the same key if their interfaces' ids are close. The set is therefore only a routing hint:
// a replica that wrongly seems to have a method returns UNIMPLEMENTED, and the router tries another one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include <troupe/base/method_id.hpp>

namespace troupe {

struct method_set {
  /// Ascending: the first key of a run, the one behind its last, and so on. Empty: nothing is known.
  std::vector<std::uint64_t> bounds;

  static std::uint64_t key_of(method_id method) { return method.interface_id + method.ordinal; }

  /// The keys may be in any order, and may repeat.
  static method_set of(std::vector<std::uint64_t> keys) {
    if (keys.empty()) return {{0, 0}};
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    method_set made;
    for (const auto key : keys) {
      if (made.bounds.empty() || made.bounds.back() != key) made.bounds.insert(made.bounds.end(), 2, key);
      ++made.bounds.back();
    }
    return made;
  }

  /// False where nothing is known. REQUIRES: is_sensible.
  bool lacks(std::uint64_t key) const {
    return !bounds.empty() && (std::upper_bound(bounds.begin(), bounds.end(), key) - bounds.begin()) % 2 == 0;
  }
  bool is_sensible() const { return bounds.size() % 2 == 0 && std::is_sorted(bounds.begin(), bounds.end()); }

  friend bool operator==(const method_set&, const method_set&) = default;
};

}  // namespace troupe
