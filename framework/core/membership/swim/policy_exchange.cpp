#include "membership/swim/policy_exchange.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::membership {

namespace {

bool is_in_buckets(const policy_store::entry& stored, std::uint64_t buckets) {
  return (buckets >> stored.hash % policy_bucket_count & 1) != 0;
}

std::vector<std::uint64_t> bucket_sums(const policy_store& store) {
  std::vector<std::uint64_t> sums(policy_bucket_count);
  store.for_each([&](const auto& stored) { sums[stored.hash % policy_bucket_count] += stored.hash; });
  return sums;
}

std::uint64_t differing_buckets(const std::vector<std::uint64_t>& peer_sums, const policy_store& store) {
  const auto sums = bucket_sums(store);
  std::uint64_t buckets = 0;
  for (std::size_t bucket = 0; bucket < policy_bucket_count; ++bucket)
    if (sums[bucket] != peer_sums[bucket]) buckets |= std::uint64_t{1} << bucket;
  return buckets;
}

}  // namespace

policy_message policy_exchange::begin(const policy_store& store) { return {.sums = bucket_sums(store)}; }

policy_message policy_exchange::respond(const policy_message& received, const policy_store& store) {
  policy_message reply;
  if (!std::exchange(has_listed_hashes_, true)) {
    reply.buckets = received.sums.empty() ? received.buckets : differing_buckets(received.sums, store);
    store.for_each([&](const auto& stored) {
      if (is_in_buckets(stored, reply.buckets)) reply.hashes.push_back(stored.hash);
    });
  }
  if (received.buckets != 0) queue_missing(received, store);
  for (std::size_t bytes = 0; !unsent_.empty(); unsent_.pop_back()) {
    bytes += size_bound(*unsent_.back());
    if (bytes > max_policy_page_bytes) break;
    reply.revisions.push_back(*unsent_.back());
  }
  return reply;
}

/// Queues the revisions that the peer has not listed. The newest revision of a service is sent first, so that
/// the peer never applies an older one in between.
void policy_exchange::queue_missing(const policy_message& received, const policy_store& store) {
  const std::set<std::uint64_t> listed(received.hashes.begin(), received.hashes.end());
  unsent_.clear();
  store.for_each([&](const auto& stored) {
    if (is_in_buckets(stored, received.buckets) && !listed.contains(stored.hash))
      unsent_.push_back(stored.revision);
  });
  std::ranges::reverse(unsent_);
}

}  // namespace troupe::membership
