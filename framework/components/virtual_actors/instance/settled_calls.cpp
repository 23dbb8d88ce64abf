#include "virtual_actors/instance/settled_calls.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::virtual_actors {

void settled_calls::add(const std::string& caller, rpc::sequence_range range, time_point now) {
  if (now >= next_cleanup_) {
    std::erase_if(callers_,
                  [now](const auto& entry) { return now - entry.second.updated > rpc::max_lateness; });
    next_cleanup_ = now + rpc::max_lateness;
  }
  if (range.first >= range.end || (callers_.size() == max_callers && !callers_.contains(caller))) return;
  auto& [ends, updated] = callers_[caller];
  updated = now;
  auto& end = ends[range.first];
  end = std::max(end, range.end);
  if (ends.size() > max_ranges_per_caller) ends.erase(ends.begin());
}

bool settled_calls::contains(const std::string& caller, std::uint64_t sequence) const {
  const auto found = callers_.find(caller);
  if (found == callers_.end()) return false;
  const auto later = found->second.ends.upper_bound(sequence);
  return later != found->second.ends.begin() && sequence < std::prev(later)->second;
}

}  // namespace troupe::virtual_actors
