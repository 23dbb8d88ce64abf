// The members that are currently suspected of having failed (SWIM suspicions), indexed by member and by the
// time at which each suspicion expires.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/suspicion.hpp"

namespace troupe::membership {

/// The members that this node currently suspects of having failed. Operations on a single member take O(log
/// n) time and, except for `add`, do nothing if the member is not suspected.
class open_suspicions {
 public:
  void add(node_id node, suspicion entry);
  void remove(node_id node);
  const suspicion* find(node_id node) const;
  bool is_verified(node_id node) const {
    const auto* entry = find(node);
    return entry != nullptr && entry->is_verified();
  }
  /// Calls `edit(suspicion&)` and keeps the order of the deadlines up to date.
  template <class Edit>
  void modify(node_id node, Edit&& edit) {
    const auto found = suspicions_.find(node);
    if (found == suspicions_.end()) return;
    by_deadline_.erase({found->second.deadline(), node});
    edit(found->second);
    by_deadline_.emplace(found->second.deadline(), node);
  }
  template <class Edit>
  void modify_all(Edit&& edit) {
    for (const auto& entry : suspicions_) modify(entry.first, edit);
  }
  void set_verified(node_id node, bool value) {
    modify(node, [&](suspicion& entry) { entry.set_verified(value); });
  }

  /// Returns the latest deadline within `window` of the earliest one. Waiting until then lets the caller
  /// handle all suspicions that expire in the window as one batch.
  time_point batch_deadline(duration window) const;
  /// Returns the members whose suspicion expires at or before `now`, earliest first.
  std::vector<node_id> expired(time_point now) const;
  /// Returns the members that only `reporter` suspects.
  std::vector<node_id> reported_only_by(node_id reporter) const;
  /// Returns true if some member is suspected by at least two healthy members, and so will probably be
  /// declared dead soon.
  bool has_confirmed() const;
  std::size_t size() const { return suspicions_.size(); }

 private:
  std::map<node_id, suspicion> suspicions_;
  std::set<std::pair<time_point, node_id>> by_deadline_;
};

}  // namespace troupe::membership
