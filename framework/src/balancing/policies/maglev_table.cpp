#include "balancing/policies/maglev_table.hpp"

#include <algorithm>

#include <troupe/base/hash.hpp>

namespace troupe::balancing {

namespace {

constexpr std::uint32_t free_slot = ~std::uint32_t{0};

/// Maps the upper 32 bits of `hash` uniformly to [0, bound).
constexpr std::uint32_t reduce_hash(std::uint64_t hash, std::uint32_t bound) {
  return static_cast<std::uint32_t>((hash >> 32) * bound >> 32);
}

}  // namespace

void maglev_table::build(std::span<member> members) {
  owners_.clear();
  if (members.empty()) return;
  owners_.resize(slots, free_slot);
  std::sort(members.begin(), members.end(), [](const member& a, const member& b) {
    return a.hash != b.hash ? a.hash < b.hash : a.replica < b.replica;
  });
  permutations_.clear();
  for (const member& entry : members)
    permutations_.push_back(
        {reduce_hash(mix(entry.hash + 1), slots), 1 + reduce_hash(mix(entry.hash + 2), slots - 1)});
  for (std::uint32_t filled_slots = 0;;) {
    for (std::size_t m = 0; m < members.size(); ++m) {
      auto& [next, skip] = permutations_[m];
      const auto advance = [&next = next, skip = skip] {
        next = next + skip < slots ? next + skip : next + skip - slots;
      };
      while (owners_[next] != free_slot) advance();
      owners_[next] = members[m].replica;
      advance();
      if (++filled_slots == slots) return;
    }
  }
}

std::uint32_t maglev_table::owner(std::uint64_t key, std::uint32_t rank) const {
  return owners_[reduce_hash(mix(mix(key) + rank * 0x9e3779b97f4a7c15ULL), slots)];
}

}  // namespace troupe::balancing
