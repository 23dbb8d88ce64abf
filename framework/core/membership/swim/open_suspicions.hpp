// The members that are currently suspected of having failed (SWIM suspicions), indexed by member and by the
// time at which each suspicion expires.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/suspicion.hpp"

namespace troupe::membership {

/// Operations on one member take O(log n) time and, except for `add`, do nothing if it is not suspected.
class open_suspicions {
 public:
  void add(node_id node, suspicion entry) {
    remove(node);
    by_deadline_.emplace(entry.deadline(), node);
    suspicions_.emplace(node, std::move(entry));
  }
  void remove(node_id node) {
    if (const auto removed = suspicions_.extract(node))
      by_deadline_.erase({removed.mapped().deadline(), node});
  }
  const suspicion* find(node_id node) const {
    const auto found = suspicions_.find(node);
    return found == suspicions_.end() ? nullptr : &found->second;
  }
  bool is_verified(node_id node) const {
    const auto* entry = find(node);
    return entry != nullptr && entry->is_verified();
  }
  /// Calls `edit(suspicion&)` and keeps the order of the deadlines up to date.
  void modify(node_id node, auto&& edit) {
    const auto found = suspicions_.find(node);
    if (found == suspicions_.end()) return;
    by_deadline_.erase({found->second.deadline(), node});
    edit(found->second);
    by_deadline_.emplace(found->second.deadline(), node);
  }
  void modify_all(auto&& edit) {
    for (const auto& entry : suspicions_) modify(entry.first, edit);
  }
  void set_verified(node_id node, bool value) {
    modify(node, [&](suspicion& entry) { entry.set_verified(value); });
  }

  /// Returns the latest deadline within `window` of the earliest one. Waiting until then lets the caller
  /// handle all suspicions that expire in the window as one batch.
  time_point batch_deadline(duration window) const {
    if (by_deadline_.empty()) return never;
    const auto window_end = by_deadline_.begin()->first + window;
    return std::prev(by_deadline_.upper_bound({window_end, node_id{~std::uint64_t{0}}}))->first;
  }
  /// Returns the members whose suspicion expires at or before `now`, earliest first.
  std::vector<node_id> expired(time_point now) const {
    std::vector<node_id> nodes;
    for (const auto& [deadline, node] : by_deadline_) {
      if (deadline > now) break;
      nodes.push_back(node);
    }
    return nodes;
  }
  /// Returns the members that only `reporter` suspects.
  std::vector<node_id> reported_only_by(node_id reporter) const {
    std::vector<node_id> nodes;
    for (const auto& [node, entry] : suspicions_)
      if (entry.is_reported_only_by(reporter)) nodes.push_back(node);
    return nodes;
  }
  /// Returns true if some member is suspected by at least two healthy members, and so will probably be
  /// declared dead soon.
  bool has_confirmed() const {
    return std::ranges::any_of(suspicions_, [](const auto& entry) { return entry.second.is_confirmed(); });
  }
  std::size_t size() const { return suspicions_.size(); }

 private:
  std::map<node_id, suspicion> suspicions_;
  std::set<std::pair<time_point, node_id>> by_deadline_;
};

}  // namespace troupe::membership
