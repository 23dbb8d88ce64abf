#include "membership/swim/sync_message.hpp"

namespace troupe::membership {

std::size_t size_bound(const policy_revision& revision) {
  return sync_revision_bytes + revision.service.size() + revision.author.size() + revision.text.size();
}

std::size_t size_bound(const sync_message& message) {
  std::size_t bytes = sync_message_overhead_bytes + message.sums.size() * sync_sum_bytes +
                      message.covered.size() * sync_range_bytes +
                      (message.digests.size() + message.tombstones.size()) * sync_digest_bytes +
                      message.wants.size() * sync_want_bytes +
                      message.alternatives.size() * sync_address_bytes;
  for (const auto& member_update : message.updates) bytes += size_bound(member_update);
  const auto& policies = message.policies;
  if (policies.empty()) return bytes;
  bytes += sync_policies_bytes + (policies.sums.size() + policies.hashes.size()) * sizeof(std::uint64_t);
  for (const auto& revision : policies.revisions) bytes += size_bound(revision);
  return bytes;
}

}  // namespace troupe::membership
