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
  void load(row known, callback<row> done) override { done(find(known)); }
  void save(row next, callback<save_result> done) override { done(replace(std::move(next))); }
  void scan(scan_range which, callback<std::vector<row>> done) override {
    done(which.due ? list_due(which) : list(which));
  }

 private:
  static row without_bytes(const row& of) { return {of.service, of.key, of.version, of.shard, of.due}; }

  row find(const row& known) const {
    const std::lock_guard lock(mutex_);
    const auto found = rows_.find({known.service, known.key});
    if (found == rows_.end()) return {known.service, known.key};
    return found->second.version == known.version ? without_bytes(found->second) : found->second;
  }

  save_result replace(row next) {
    const std::lock_guard lock(mutex_);
    auto& kept = rows_[{next.service, next.key}];
    if (kept.version != 0 && kept.version + 1 != next.version) return save_result::conflict;
    due_.erase({kept.service, kept.due, kept.key});
    kept = std::move(next);
    if (kept.due != 0) due_.emplace(kept.service, kept.due, kept.key);
    return save_result::ok;
  }

  std::vector<row> list(const scan_range& which) const {
    const std::lock_guard lock(mutex_);
    std::vector<row> page;
    auto next = rows_.upper_bound({which.after.service, which.after.key});
    for (; next != rows_.end() && page.size() < which.limit; ++next) page.push_back(next->second);
    return page;
  }

  std::vector<row> list_due(const scan_range& which) const {
    const std::lock_guard lock(mutex_);
    const auto& wanted = *which.due;
    std::vector<row> page;
    auto next = due_.upper_bound({wanted.service, which.after.due, which.after.key});
    for (; next != due_.end() && page.size() < which.limit; ++next) {
      const auto& [service, due, key] = *next;
      if (service != wanted.service || due > wanted.until) break;
      const auto& found = rows_.at({service, key});
      if (found.shard < wanted.shards.size() && wanted.shards[found.shard] == '1')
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
