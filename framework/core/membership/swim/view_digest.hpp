// The view digest: an incremental, order-independent hash of the live members. If two nodes have equal
// digests, their member lists almost certainly agree.
//
// Members are hashed by node id into buckets, and each bucket holds the sum of its members' hashes, so a
// change costs O(1). Pings and acks carry the total. When two nodes reconcile their member lists (sync.hpp),
// they compare the sums over ranges of buckets to locate the differences.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include <troupe/ids.hpp>

#include "membership/swim/precedence.hpp"

namespace troupe::membership {

/// A summary of one member's state, without its name, address or services. It takes 40 bytes on the wire.
struct sync_digest {
  identity subject;
  std::uint64_t incarnation = 0;
  std::uint64_t registration_version = 0;
  membership::state state = membership::state::alive;
  friend bool operator==(const sync_digest&, const sync_digest&) = default;
};

inline claim claim_of(const sync_digest& entry) {
  return {entry.subject.epoch, entry.incarnation, entry.state};
}

/// Returns the hash that one member adds to the `view_digest`. Dead and left members hash to 0, because each
/// node removes them at a different time. Suspicions are transient, so `alive` and `suspect` hash to the same
/// value.
inline std::uint64_t member_hash(const sync_digest& entry) {
  if (!is_live(entry.state)) return 0;
  return mix(entry.subject.node.value ^
             mix(entry.subject.epoch.value ^ mix(entry.incarnation ^ mix(entry.registration_version + 1))));
}

/// Each bucket stores the sum of its members' `member_hash` values, modulo 2^64. The buckets take 8 KiB.
class view_digest {
 public:
  static constexpr int min_bits = 4, max_bits = 10;

  void add(const sync_digest& entry) { add_hash(entry.subject.node, member_hash(entry)); }
  void remove(const sync_digest& entry) { add_hash(entry.subject.node, 0 - member_hash(entry)); }

  /// Returns the hash of the whole member list, which is part of the digest in pings and acks.
  std::uint64_t total() const { return total_; }
  /// Members are hashed into buckets by node id. This divides the buckets into 2^`bits` equal ranges, and
  /// returns the sum of the hashes of the members in range `index`. REQUIRES: `bits` is from 0 to `max_bits`.
  std::uint64_t range_sum(int bits, std::size_t index) const {
    const auto width = std::size_t{1} << (max_bits - bits);
    std::uint64_t sum = 0;
    for (std::size_t i = index * width; i < (index + 1) * width; ++i) sum += sums_[i];
    return sum;
  }
  /// Returns the index of the range that `node` hashes to, if the buckets are divided into 2^`bits` equal
  /// ranges.
  static std::uint16_t range_of(node_id node, int bits) {
    // Hash the id first, because ids need not be uniformly distributed, as in tests.
    return bits == 0 ? std::uint16_t{0} : static_cast<std::uint16_t>(mix(node.value) >> (64 - bits));
  }
  /// Returns log2 of the number of buckets that gives about 16 members per bucket.
  static int bits_for(std::size_t member_count) {
    int bits = min_bits;
    while (bits < max_bits && member_count > std::size_t{16} << bits) ++bits;
    return bits;
  }

 private:
  void add_hash(node_id node, std::uint64_t hash) {
    sums_[range_of(node, max_bits)] += hash;
    total_ += hash;
  }

  std::array<std::uint64_t, std::size_t{1} << max_bits> sums_{};
  std::uint64_t total_ = 0;
};

}  // namespace troupe::membership
