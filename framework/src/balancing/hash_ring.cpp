#include "balancing/hash_ring.hpp"

#include <algorithm>
#include <bit>

#include <troupe/base/hash.hpp>

namespace troupe::balancing {

void hash_ring::add(std::uint64_t position, std::uint32_t replica) {
  const point added{position, replica};
  points_.insert(std::upper_bound(points_.begin(), points_.end(), added), added);
  index_.clear();
}

void hash_ring::remove(std::uint64_t position, std::uint32_t replica) {
  const point removed{position, replica};
  const auto found = std::lower_bound(points_.begin(), points_.end(), removed);
  if (found == points_.end() || found->position != position || found->replica != replica) return;
  points_.erase(found);
  index_.clear();
}

void hash_ring::build_index() const {
  const auto bucket_count = std::bit_ceil(8 * points_.size());
  shift_ = 64 - static_cast<unsigned>(std::bit_width(bucket_count) - 1);
  index_.resize(bucket_count);
  std::uint32_t next = 0;
  for (std::size_t bucket = 0; bucket < bucket_count; ++bucket) {
    while (next < points_.size() && points_[next].position >> shift_ < bucket) ++next;
    index_[bucket] = next;
  }
}

const hash_ring::point& hash_ring::successor(std::uint64_t hash) const {
  std::size_t i = index_[hash >> shift_];
  while (i < points_.size() && points_[i].position < hash) ++i;
  return points_[i < points_.size() ? i : 0];
}

hash_ring::owners hash_ring::owners_of(std::uint64_t key) const {
  owners preferences;
  if (points_.empty()) return preferences;
  if (index_.empty()) build_index();
  // Derive all of the key's ring positions from two hashes (double hashing). That suffices because the
  // positions only need to be pairwise independent.
  std::uint64_t hash = mix(key);
  const std::uint64_t step = mix(hash) | 1;
  for (std::uint32_t probe = 0; probe < probes; ++probe, hash += step) {
    const point& next = successor(hash);
    preferences.distances_[probe] = next.position - hash;  // unsigned wraparound matches the ring
    preferences.replicas_[probe] = next.replica;
  }
  preferences.remaining_ = probes;
  return preferences;
}

std::optional<std::uint32_t> hash_ring::owners::next() {
  if (remaining_ == 0) return std::nullopt;
  std::uint32_t nearest = 0;
  for (std::uint32_t k = 1; k < remaining_; ++k)
    if (distances_[k] < distances_[nearest]) nearest = k;
  const std::uint32_t replica = replicas_[nearest];
  --remaining_;
  distances_[nearest] = distances_[remaining_];
  replicas_[nearest] = replicas_[remaining_];
  return replica;
}

}  // namespace troupe::balancing
