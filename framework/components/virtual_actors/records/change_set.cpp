#include "virtual_actors/records/change_set.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace troupe::virtual_actors {

bool precedes(const storage::entry& left, const storage::entry& right, storage::entry_order order) {
  if (order == storage::entry_order::by_due)
    return std::tie(left.due, left.name) < std::tie(right.due, right.name);
  return order == storage::entry_order::by_name ? left.name < right.name : right.name < left.name;
}

void change_set::put(std::string name, value written) {
  const auto [position, is_new] = puts_.try_emplace(std::move(name));
  bytes_ += (is_new ? position->first.size() : 0) + written.bytes.size() - position->second.bytes.size();
  position->second = std::move(written);
}

void change_set::erase(name_range names) {
  if (names.first >= names.end) return;
  for (auto put = puts_.lower_bound(names.first); put != puts_.end() && put->first < names.end;) {
    bytes_ -= put->first.size() + put->second.bytes.size();
    put = puts_.erase(put);
  }
  auto neighbor = erased_.upper_bound(names.first);
  if (neighbor != erased_.begin() && std::prev(neighbor)->second >= names.first) --neighbor;
  for (; neighbor != erased_.end() && neighbor->first <= names.end; neighbor = erased_.erase(neighbor))
    names = {std::min(names.first, neighbor->first), std::max(names.end, neighbor->second)};
  erased_.emplace(std::move(names.first), std::move(names.end));
}

void change_set::merge(change_set later) {
  if (empty()) return void(*this = std::move(later));
  for (auto& [first, end] : later.erased_) erase({first, std::move(end)});
  for (auto& [name, written] : later.puts_) put(name, std::move(written));
}

const change_set::value* change_set::find(std::string_view name) const {
  const auto found = puts_.find(name);
  return found != puts_.end() ? &found->second : nullptr;
}

bool change_set::touches(std::string_view name) const {
  const auto following = erased_.upper_bound(name);
  return (following != erased_.begin() && name < std::prev(following)->second) || puts_.contains(name);
}

void change_set::exclude_from(name_range& names) const {
  if (touches(names.first)) names.end = names.first;
  if (const auto put = puts_.lower_bound(names.first); put != puts_.end())
    names.end = std::min(names.end, put->first);
  if (const auto gap = erased_.lower_bound(names.first); gap != erased_.end())
    names.end = std::min(names.end, gap->first);
}

void change_set::apply(std::vector<storage::entry>& page, const storage::entry_query& query,
                       const storage::entry* last) const {
  std::erase_if(page, [this](const storage::entry& stored) { return touches(stored.name); });
  const bool is_by_due = query.order == storage::entry_order::by_due;
  const storage::entry start{.name = query.range.first, .due = std::max<std::uint64_t>(query.first_due, 1)};
  for (auto put = is_by_due ? puts_.begin() : puts_.lower_bound(start.name); put != puts_.end(); ++put) {
    if (!is_by_due && put->first >= query.range.end) break;
    storage::entry added{.name = put->first, .due = put->second.due};
    if (is_by_due && precedes(added, start, query.order)) continue;
    if (last != nullptr && precedes(*last, added, query.order)) continue;
    added.bytes = put->second.bytes;
    page.push_back(std::move(added));
  }
}

bool change_set::skip_erased(storage::entry_query& query) const {
  auto& range = query.range;
  if (query.order == storage::entry_order::by_due) return false;
  const bool is_ascending = query.order == storage::entry_order::by_name;
  const auto following = is_ascending ? erased_.upper_bound(range.first) : erased_.lower_bound(range.end);
  if (following == erased_.begin()) return false;
  const auto& [first, end] = *std::prev(following);
  if (is_ascending ? end <= range.first : end < range.end) return false;
  (is_ascending ? range.first : range.end) = is_ascending ? end : first;
  return true;
}

void change_set::write_to(storage::row_update& update, const storage::entry& owner) const {
  for (const auto& [first, end] : erased_) update.deletions.push_back({owner.service, owner.key, first, end});
  for (const auto& [name, written] : puts_)
    update.entries.push_back({owner.service, owner.key, name, owner.shard, written.due, written.bytes});
}

}  // namespace troupe::virtual_actors
