#include "membership/swim/view_digest.hpp"

#include <troupe/ids.hpp>

namespace troupe::membership {

std::uint64_t member_hash(const sync_digest& entry) {
  if (!is_live(entry.state)) return 0;
  return mix(entry.subject.node.value ^
             mix(entry.subject.epoch.value ^ mix(entry.incarnation ^ mix(entry.registration_version + 1))));
}

std::uint16_t view_digest::range_of(node_id node, int bits) {
  // Hash the id first, because ids need not be uniformly distributed. Tests number their nodes sequentially.
  return bits == 0 ? std::uint16_t{0} : static_cast<std::uint16_t>(mix(node.value) >> (64 - bits));
}

int view_digest::bits_for(std::size_t member_count) {
  int bits = min_bits;
  while (bits < max_bits && member_count > std::size_t{16} << bits) ++bits;
  return bits;
}

void view_digest::add(const sync_digest& entry) {
  const auto hash = member_hash(entry);
  sums_[range_of(entry.subject.node, max_bits)] += hash;
  total_ += hash;
}

void view_digest::remove(const sync_digest& entry) {
  const auto hash = member_hash(entry);
  sums_[range_of(entry.subject.node, max_bits)] -= hash;
  total_ -= hash;
}

std::uint64_t view_digest::range_sum(int bits, std::size_t index) const {
  const auto width = std::size_t{1} << (max_bits - bits);
  std::uint64_t sum = 0;
  for (std::size_t i = index * width; i < (index + 1) * width; ++i) sum += sums_[i];
  return sum;
}

}  // namespace troupe::membership
