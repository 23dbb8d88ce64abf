#include "balancing/aperture.hpp"

#include <algorithm>

namespace troupe::balancing {

aperture::aperture(std::uint32_t replicas, router_position place, std::uint32_t target_size)
    : replicas_(replicas),
      first_(static_cast<std::uint32_t>(std::uint64_t{place.rank} * replicas / place.routers)),
      size_(replicas) {
  if (target_size == 0) return;
  const auto router_spacing =
      static_cast<std::uint32_t>((std::uint64_t{replicas} + place.routers - 1) / place.routers);
  size_ = std::min(replicas, std::max(target_size, router_spacing));
}

bool aperture::includes(std::uint32_t position) const {
  const std::uint32_t offset = position >= first_ ? position - first_ : position + (replicas_ - first_);
  return offset < size_;
}

}  // namespace troupe::balancing
