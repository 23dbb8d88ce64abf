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
  void save(row new_row, callback<save_result> on_done) override {
    on_done(compare_and_set(std::move(new_row)));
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

  save_result compare_and_set(row new_row) {
    const std::lock_guard lock(mutex_);
    auto& stored = rows_[{new_row.service, new_row.key}];
    if (stored.version != 0 && stored.version + 1 != new_row.version) return save_result::conflict;
    due_.erase({stored.service, stored.due, stored.key});
    stored = std::move(new_row);
    if (stored.due != 0) due_.emplace(stored.service, stored.due, stored.key);
    return save_result::ok;
  }

  std::vector<row> list(const scan_range& range) const {
    const std::lock_guard lock(mutex_);
    std::vector<row> page;
    auto position = rows_.upper_bound({range.after.service, range.after.key});
    for (; position != rows_.end() && page.size() < range.limit; ++position) page.push_back(position->second);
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
