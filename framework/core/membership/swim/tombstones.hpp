// Tombstones: the last known state of members that were removed from the member list, kept in order to reject
// stale updates about them.
//
// Without them, a process that resumes after a long pause could reintroduce members that died in the
// meantime. The number of tombstones is bounded and the oldest is evicted first. Each takes about 100 bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "membership/swim/precedence.hpp"

namespace troupe::membership {

class tombstones {
 public:
  explicit tombstones(std::size_t max_entries) : max_entries_(max_entries) {}

  /// Stores `last_claim` as the last known state of the removed member `node`, unless the state already
  /// stored for it is at least as new.
  void add(node_id node, const claim& last_claim);

  /// Returns true if `node` was removed from the member list and `incoming` is no newer than its last known
  /// state (its tombstone).
  bool is_stale(node_id node, const claim& incoming) const;

  /// Returns the last known start timestamp (epoch), SWIM incarnation number and state of the removed member
  /// `node`, or `std::nullopt` if no record of it (tombstone) is kept.
  std::optional<claim> find(node_id node) const;

  void remove(node_id node);
  std::size_t size() const { return entries_.size(); }

 private:
  struct entry {
    claim last_claim;
    std::uint64_t sequence;
  };
  std::size_t max_entries_;
  std::map<node_id, entry> entries_;
  std::map<std::uint64_t, node_id> by_age_;
  std::uint64_t next_sequence_ = 0;
};

}  // namespace troupe::membership
