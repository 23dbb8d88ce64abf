// Multi-probe consistent hashing (Appleton and O'Reilly, 2015): maps affinity keys to replicas.
//
// Each replica is one point on a ring of size 2^64. A key is hashed `probes` times and belongs to the replica
// whose point follows one of these hashes most closely. Adding or removing a replica moves only that
// replica's keys. The most loaded replica gets about 10% more than an even share, although some get far less.
// A replica costs 16 bytes plus its part of the index; a ring with virtual nodes needs a hundred times as
// much for the same peak load. Points are hashes of node ids, so all routers build the same ring.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::balancing {

class hash_ring {
 public:
  static constexpr std::uint32_t probes = 21;

  /// Adds a replica at `position`, which is the hash of its node id. O(replicas).
  void add(std::uint64_t position, std::uint32_t replica);
  void remove(std::uint64_t position, std::uint32_t replica);
  std::size_t size() const { return points_.size(); }
  /// Returns the `n`th replica in ring order. REQUIRES: `n < size()`.
  std::uint32_t replica_at(std::size_t n) const { return points_[n].replica; }

  /// Iterates over the replicas for a key in order of preference: first the replica that the key hashes to,
  /// and then the fallback replicas.
  class owners {
   public:
    /// Returns the key's next replica in order of preference, or `nullopt` after `probes` results (one for
    /// each hash of the key). A replica may be returned more than once. O(probes).
    std::optional<std::uint32_t> next();

   private:
    friend class hash_ring;
    std::array<std::uint64_t, probes> distances_;
    std::array<std::uint32_t, probes> replicas_;
    std::uint32_t remaining_ = 0;
  };
  /// Returns the replicas for `key` in order of preference. Takes time proportional to `probes`, the number
  /// of hashes per key. The first lookup after a replica was added or removed also rebuilds the lookup index,
  /// in time proportional to the number of replicas.
  owners owners_of(std::uint64_t key) const;

 private:
  struct point {
    std::uint64_t position;
    std::uint32_t replica;
    bool operator<(const point& other) const {
      return position != other.position ? position < other.position : replica < other.replica;
    }
  };
  void build_index() const;
  const point& successor(std::uint64_t hash) const;

  std::vector<point> points_;  // sorted by position
  // Lookup index. The ring is divided into equal buckets, at least eight per point, so that a lookup rarely
  // scans more than one point. Each element is the first point in or after its bucket. The index is built by
  // the first lookup, because most services use no affinity keys; until then it is empty.
  mutable std::vector<std::uint32_t> index_;
  mutable unsigned shift_ = 0;  // `hash >> shift_` is the bucket of `hash`
};

}  // namespace troupe::balancing
