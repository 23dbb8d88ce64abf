#include "membership/swim/open_suspicions.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::membership {

void open_suspicions::add(node_id node, suspicion entry) {
  remove(node);
  by_deadline_.emplace(entry.deadline(), node);
  suspicions_.emplace(node, std::move(entry));
}

void open_suspicions::remove(node_id node) {
  if (const auto removed = suspicions_.extract(node)) by_deadline_.erase({removed.mapped().deadline(), node});
}

const suspicion* open_suspicions::find(node_id node) const {
  const auto found = suspicions_.find(node);
  return found == suspicions_.end() ? nullptr : &found->second;
}

time_point open_suspicions::batch_deadline(duration window) const {
  if (by_deadline_.empty()) return never;
  return std::prev(
             by_deadline_.upper_bound({by_deadline_.begin()->first + window, node_id{~std::uint64_t{0}}}))
      ->first;
}

std::vector<node_id> open_suspicions::expired(time_point now) const {
  std::vector<node_id> nodes;
  for (const auto& [deadline, node] : by_deadline_) {
    if (deadline > now) break;
    nodes.push_back(node);
  }
  return nodes;
}

std::vector<node_id> open_suspicions::reported_only_by(node_id reporter) const {
  std::vector<node_id> nodes;
  for (const auto& [node, entry] : suspicions_)
    if (entry.is_reported_only_by(reporter)) nodes.push_back(node);
  return nodes;
}

bool open_suspicions::has_confirmed() const {
  return std::any_of(suspicions_.begin(), suspicions_.end(),
                     [](const auto& entry) { return entry.second.is_confirmed(); });
}

}  // namespace troupe::membership
