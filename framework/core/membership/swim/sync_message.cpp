#include "membership/swim/sync_message.hpp"

namespace troupe::membership {

std::size_t size_bound(const sync_message& message) {
  std::size_t bytes = sync_message_overhead_bytes + message.sums.size() * sync_sum_bytes +
                      message.covered.size() * sync_range_bytes +
                      (message.digests.size() + message.tombstones.size()) * sync_digest_bytes +
                      message.wants.size() * sync_want_bytes +
                      message.alternatives.size() * sync_address_bytes;
  for (const auto& member_update : message.updates) bytes += size_bound(member_update);
  const auto& value = message.value;
  if (value.empty()) return bytes;
  bytes += sync_value_bytes + (value.sums.size() + value.hashes.size()) * sizeof(std::uint64_t);
  for (const auto& entry : value.entries) bytes += sync_entry_bytes + entry.size();
  return bytes;
}

}  // namespace troupe::membership
