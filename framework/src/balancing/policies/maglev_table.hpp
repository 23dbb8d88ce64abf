// Maglev lookup table (Eisenbud et al., NSDI'16, section 3.4): maps a key to a replica with a single array
// access.
//
// Each replica has its own permutation of the table's slots, derived from the hash of its node id. The
// replicas take turns claiming the next free slot in their permutation, so all get the same number of slots
// to within one. Removing a replica frees its slots and moves few others: the measured fraction of keys that
// move is 1.0 / n for 10 replicas, 1.5 / n for 100, and 7 / n for 1,000.
//
// Compared with `hash_ring`, the split is exactly even and a lookup takes a few nanoseconds. In exchange, the
// table uses 256 KiB, moves some keys unnecessarily, and takes 1 to 2 ms to rebuild whenever a replica is
// added or removed.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace troupe::balancing {

class maglev_table {
 public:
  /// The number of table entries, which must be prime. This is the smaller of the two sizes in the Maglev
  /// paper. With up to 655 replicas, their shares of the table differ by at most 1%.
  static constexpr std::uint32_t slots = 65537;

  struct member {
    std::uint64_t hash;  // hash of the replica's node id
    std::uint32_t replica;
  };

  /// Rebuilds the table. Sorts `members` first, so that all routers build the same table regardless of the
  /// order in which they discovered the replicas. The table is empty if `members` is. O(slots * log(slots))
  /// on average. Allocates only if there are more members than ever before.
  void build(std::span<member> members);

  bool empty() const { return owners_.empty(); }
  /// Returns the replica that `key` maps to if `rank` is 0, and successive fallback replicas for higher
  /// ranks. Different ranks may yield the same replica. REQUIRES: the table is not empty.
  std::uint32_t owner(std::uint64_t key, std::uint32_t rank = 0) const;

 private:
  std::vector<std::uint32_t> owners_;  // the replica that owns each slot
  struct permutation {
    std::uint32_t next, skip;
  };
  std::vector<permutation> permutations_;
};

}  // namespace troupe::balancing
