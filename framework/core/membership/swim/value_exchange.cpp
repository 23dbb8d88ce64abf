#include "membership/swim/value_exchange.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::membership {

namespace {

bool is_in_buckets(const replicated_value::entry& stored, std::uint64_t buckets) {
  return (buckets >> stored.hash % value_bucket_count & 1) != 0;
}

std::vector<std::uint64_t> bucket_sums(const replicated_value& value) {
  std::vector<std::uint64_t> sums(value_bucket_count);
  for (const auto& stored : value.entries()) sums[stored.hash % value_bucket_count] += stored.hash;
  return sums;
}

std::uint64_t differing_buckets(const std::vector<std::uint64_t>& peer_sums, const replicated_value& value) {
  const auto sums = bucket_sums(value);
  std::uint64_t buckets = 0;
  for (std::size_t bucket = 0; bucket < value_bucket_count; ++bucket)
    if (sums[bucket] != peer_sums[bucket]) buckets |= std::uint64_t{1} << bucket;
  return buckets;
}

}  // namespace

value_message value_exchange::begin(const replicated_value& value) { return {.sums = bucket_sums(value)}; }

value_message value_exchange::respond(const value_message& received, const replicated_value& value) {
  value_message reply;
  if (!std::exchange(has_listed_hashes_, true)) {
    reply.buckets = received.sums.empty() ? received.buckets : differing_buckets(received.sums, value);
    for (const auto& stored : value.entries())
      if (is_in_buckets(stored, reply.buckets)) reply.hashes.push_back(stored.hash);
  }
  if (received.buckets != 0) queue_missing(received, value);
  for (std::size_t bytes = 0; !unsent_.empty(); unsent_.pop_back()) {
    bytes += sync_entry_bytes + unsent_.back()->size();
    if (bytes > max_value_page_bytes) break;
    reply.entries.push_back(*unsent_.back());
  }
  return reply;
}

/// Queues the entries that the peer has not listed.
void value_exchange::queue_missing(const value_message& received, const replicated_value& value) {
  const std::set<std::uint64_t> listed(received.hashes.begin(), received.hashes.end());
  unsent_.clear();
  for (const auto& stored : value.entries())
    if (is_in_buckets(stored, received.buckets) && !listed.contains(stored.hash))
      unsent_.push_back(stored.bytes);
  std::ranges::reverse(unsent_);
}

}  // namespace troupe::membership
