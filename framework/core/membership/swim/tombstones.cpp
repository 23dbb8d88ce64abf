#include "membership/swim/tombstones.hpp"

namespace troupe::membership {

void tombstones::add(node_id node, const claim& last_claim) {
  if (is_stale(node, last_claim)) return;
  remove(node);
  entries_.emplace(node, entry{last_claim, next_sequence_});
  by_age_.emplace(next_sequence_++, node);
  if (entries_.size() > max_entries_) remove(by_age_.begin()->second);
}

bool tombstones::is_stale(node_id node, const claim& incoming) const {
  const auto stored = find(node);
  return stored && !supersedes(incoming, *stored);
}

std::optional<claim> tombstones::find(node_id node) const {
  const auto found = entries_.find(node);
  if (found == entries_.end()) return std::nullopt;
  return found->second.last_claim;
}

void tombstones::remove(node_id node) {
  if (const auto removed = entries_.extract(node)) by_age_.erase(removed.mapped().sequence);
}

}  // namespace troupe::membership
