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

  /// Does nothing if the tombstone of `node` is at least as new as `last_claim`.
  void add(node_id node, const claim& last_claim) {
    if (is_stale(node, last_claim)) return;
    remove(node);
    entries_.emplace(node, entry{last_claim, next_sequence_});
    by_age_.emplace(next_sequence_++, node);
    if (entries_.size() > max_entries_) remove(by_age_.begin()->second);
  }

  /// Returns true if `node` has a tombstone, and `incoming` is no newer than it.
  bool is_stale(node_id node, const claim& incoming) const {
    const auto stored = find(node);
    return stored && !supersedes(incoming, *stored);
  }

  std::optional<claim> find(node_id node) const {
    const auto found = entries_.find(node);
    if (found == entries_.end()) return std::nullopt;
    return found->second.last_claim;
  }

  void remove(node_id node) {
    if (const auto removed = entries_.extract(node)) by_age_.erase(removed.mapped().sequence);
  }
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
