// The hook through which membership replicates one value of its owner, like memberlist's delegate.
//
// The value is a set of opaque entries. Pings carry its digest, members whose digests differ exchange the
// entries that they lack (value_exchange.hpp), and subscribers get the changes (member_feed.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::membership {

/// This base class is a value that stays empty. Only the thread that runs the protocol calls the functions.
class replicated_value {
 public:
  static constexpr std::size_t max_entries = 10'240;
  static constexpr std::size_t max_entry_bytes = 32 << 10;

  struct entry {
    std::shared_ptr<const std::string> bytes;
    std::uint64_t hash = 0;    // equal on all nodes
    std::uint64_t change = 0;  // the value of `last_change` after the entry arrived
  };

  virtual ~replicated_value() = default;

  /// Returns the sum of the hashes of all entries, modulo 2^64.
  virtual std::uint64_t digest() const { return 0; }
  /// Returns all entries, in the order in which a peer should receive them.
  virtual std::vector<entry> entries() const { return {}; }
  /// Merges a peer's entries, which are untrusted. It must be commutative, associative and idempotent.
  virtual void merge(const std::vector<std::string>&) {}

  /// Returns a number that increases whenever an entry arrives that subscribers need.
  virtual std::uint64_t last_change() const { return 0; }
  /// Returns those entries that have arrived since `last_change` had the given value, in order of arrival.
  virtual std::vector<entry> changes_after(std::uint64_t) const { return {}; }
  /// Like `merge`, but also removes all other entries. A subscriber calls it for each complete list.
  virtual void replace(const std::vector<std::string>&) {}
};

}  // namespace troupe::membership
