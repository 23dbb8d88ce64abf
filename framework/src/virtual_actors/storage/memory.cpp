#include "virtual_actors/storage/memory.hpp"

#include <map>
#include <mutex>
#include <set>
#include <tuple>
#include <utility>

namespace troupe::storage {

namespace {

class memory_store final : public store {
 public:
  void load(row query, callback<row> on_done) override { on_done(find(query)); }
  void save(row_update update, callback<save_result> on_done) override {
    on_done(compare_and_set(std::move(update)));
  }
  void scan(scan_range range, callback<std::vector<row>> on_done) override {
    on_done(range.due ? list_due(range) : list(range));
  }

 private:
  static row without_bytes(const row& source) {
    return {source.service, source.key, source.version, source.shard, source.due};
  }

  row find(const row& query) const {
    const std::lock_guard lock(mutex_);
    const auto found = rows_.find({query.service, query.key});
    if (found == rows_.end()) return {query.service, query.key};
    return found->second.version == query.version ? without_bytes(found->second) : found->second;
  }

  save_result compare_and_set(row_update update) {
    const std::lock_guard lock(mutex_);
    const std::pair id(update.new_row.service, update.new_row.key);
    const auto found = rows_.find(id);
    if ((found == rows_.end() ? 0 : found->second.version) != update.expected_version)
      return save_result::conflict;
    if (found != rows_.end()) {
      due_.erase({id.first, found->second.due, id.second});
      rows_.erase(found);
    }
    if (update.new_row.version == 0) return save_result::ok;
    const auto& stored = rows_[id] = std::move(update.new_row);
    if (stored.due != 0) due_.emplace(stored.service, stored.due, stored.key);
    return save_result::ok;
  }

  std::vector<row> list(const scan_range& range) const {
    const std::lock_guard lock(mutex_);
    std::vector<row> page;
    auto position = rows_.upper_bound({range.after.service, range.after.key});
    if (range.after.service < range.service) position = rows_.lower_bound({range.service, ""});
    for (; position != rows_.end() && page.size() < range.limit; ++position) {
      if (!range.service.empty() && position->second.service != range.service) break;
      page.push_back(position->second);
    }
    return page;
  }

  std::vector<row> list_due(const scan_range& range) const {
    const std::lock_guard lock(mutex_);
    const auto& filter = *range.due;
    std::vector<row> page;
    auto position = due_.upper_bound({filter.service, range.after.due, range.after.key});
    for (; position != due_.end() && page.size() < range.limit; ++position) {
      const auto& [service, due, key] = *position;
      if (service != filter.service || due > filter.until) break;
      const auto& found = rows_.at({service, key});
      if (found.shard < filter.shards.size() && filter.shards[found.shard] == '1')
        page.push_back(without_bytes(found));
    }
    return page;
  }

  mutable std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, row> rows_;
  std::set<std::tuple<std::string, std::uint64_t, std::string>> due_;
};

}  // namespace

std::shared_ptr<store> make_memory_store() { return std::make_shared<memory_store>(); }

}  // namespace troupe::storage
