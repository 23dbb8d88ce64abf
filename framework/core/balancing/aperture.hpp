// Deterministic subsetting (aperture): selects the replicas of a large service that one router uses. With
// hundreds of routers and replicas, this avoids a full mesh of connections and statistics.
//
// Replicas form one ring and routers another, both sorted by hash, so every router sees the same two rings. A
// router's position on its ring determines where its window starts on the replica ring. Windows therefore
// start at even distances, all replicas are in the same number of windows to within one, and routers need to
// agree only on membership. Random subsets are less even: if each of 300 routers uses a tenth of 300
// replicas, loads range from 0.5 to 1.5 times the mean (Site Reliability Engineering, chapter 20).
//
// Source: Finagle's deterministic aperture (Twitter, 2019). Finagle rounds windows up to a multiple of the
// distance between routers. That is exactly even, but adding or removing one replica can then resize every
// window by that distance. Here a window keeps its size.
#pragma once

#include <algorithm>
#include <cstdint>

namespace troupe::balancing {

/// A router's rank among all routers (calling nodes) that use the same service. Every router must sort the
/// routers in the same order.
struct router_position {
  std::uint32_t rank = 0;     // zero-based position; less than `routers`
  std::uint32_t routers = 1;  // at least 1
};

/// The subset of replicas that one router uses: a window of `size()` consecutive positions on the ring of all
/// replicas, which is sorted by hash.
class aperture {
 public:
  /// Chooses the window of the router at `place`. It has `target_size` replicas, or more if some replica
  /// would otherwise be in no window. It covers all replicas if `target_size` is 0 or at least `replicas`.
  ///
  /// Each replica is in routers * size / replicas windows, rounded up or down. Adding or removing a replica
  /// changes at most two other replicas in a window, at its ends. Adding or removing a router shifts each
  /// window by at most replicas / routers positions.
  aperture(std::uint32_t replicas, router_position place, std::uint32_t target_size)
      : replicas_(replicas),
        first_(static_cast<std::uint32_t>(std::uint64_t{place.rank} * replicas / place.routers)),
        size_(replicas) {
    if (target_size == 0) return;
    const auto router_spacing =
        static_cast<std::uint32_t>((std::uint64_t{replicas} + place.routers - 1) / place.routers);
    size_ = std::min(replicas, std::max(target_size, router_spacing));
  }

  std::uint32_t size() const { return size_; }
  /// Returns true if the replica at `position` on the ring of all replicas is in the subset (window) that
  /// this router uses. REQUIRES: `position` is less than the number of replicas.
  bool includes(std::uint32_t position) const {
    const std::uint32_t offset = position >= first_ ? position - first_ : position + (replicas_ - first_);
    return offset < size_;
  }

 private:
  std::uint32_t replicas_;
  std::uint32_t first_;
  std::uint32_t size_;
};

}  // namespace troupe::balancing
