#include <iterator>
#include <map>
#include <mutex>
#include <tuple>
#include <utility>

#include "virtual_actors/storage/backends.hpp"

namespace troupe::storage {

namespace {

class memory_store final : public store {
 public:
  void load(row query, callback<row> on_done) override { on_done(find(query)); }
  void save(row_update update, callback<save_result> on_done) override {
    on_done(compare_and_set(std::move(update)));
  }
  void read(entry_query query, callback<entry_page> on_done) override { on_done(list_entries(query)); }
  void scan(scan_range range, callback<std::vector<row>> on_done) override { on_done(list_rows(range)); }
  void scan_due(due_query query, callback<entry_page> on_done) override { on_done(list_due(query)); }

 private:
  using entry_map = std::map<std::tuple<std::string, std::string, std::string>, entry>;

  std::uint64_t version_of(const std::string& service, const std::string& key) const {
    const auto found = rows_.find({service, key});
    return found == rows_.end() ? 0 : found->second.version;
  }

  row find(const row& query) const {
    const std::lock_guard lock(mutex_);
    const auto version = version_of(query.service, query.key);
    if (version == 0 || version == query.version) return {query.service, query.key, version};
    return {query.service, query.key, version, rows_.at({query.service, query.key}).bytes};
  }

  save_result compare_and_set(row_update update) {
    const std::lock_guard lock(mutex_);
    const std::pair id(update.new_row.service, update.new_row.key);
    if (version_of(id.first, id.second) != update.expected_version) return save_result::conflict;
    if (update.new_row.version == 0)
      rows_.erase(id);
    else
      rows_[id] = std::move(update.new_row);
    for (const auto& range : update.deletions)
      for (auto [position, end] = locate(range); position != end;) erase(position++);
    for (auto& written : update.entries) put(std::move(written));
    return save_result::ok;
  }

  std::pair<entry_map::const_iterator, entry_map::const_iterator> locate(const entry_range& range) const {
    const auto first = entries_.lower_bound({range.service, range.key, range.first});
    if (range.end <= range.first) return {first, first};
    return {first, entries_.lower_bound({range.service, range.key, range.end})};
  }

  void erase(entry_map::const_iterator position) {
    const auto& stored = position->second;
    due_by_key_.erase({stored.service, stored.key, stored.due, stored.name});
    due_by_service_.erase({stored.service, stored.due, stored.key, stored.name});
    entries_.erase(position);
  }

  void put(entry written) {
    const entry_map::key_type id(written.service, written.key, written.name);
    if (const auto found = entries_.find(id); found != entries_.end()) erase(found);
    const auto& stored = entries_[id] = std::move(written);
    if (stored.due == 0) return;
    due_by_key_[{stored.service, stored.key, stored.due, stored.name}] = &stored;
    due_by_service_[{stored.service, stored.due, stored.key, stored.name}] = &stored;
  }

  entry_page list_entries(const entry_query& query) const {
    const std::lock_guard lock(mutex_);
    const auto& range = query.range;
    page_builder page(query.limit);
    if (query.order == entry_order::by_due) {
      auto position = due_by_key_.lower_bound({range.service, range.key, query.first_due, range.first});
      for (; position != due_by_key_.end(); ++position) {
        const auto& found = *position->second;
        if (found.service != range.service || found.key != range.key || !page.add(found)) break;
      }
    } else if (query.order == entry_order::count_by_name) {
      auto [position, end] = locate(range);
      const auto count = query.limit - std::ranges::advance(position, query.limit, end);
      if (count > 0) page.set_count(static_cast<std::uint64_t>(count), std::prev(position)->second.name);
    } else {
      for (auto [first, end] = locate(range); first != end;)
        if (!page.add((query.order == entry_order::by_name ? first++ : --end)->second)) break;
    }
    return page.take(version_of(range.service, range.key));
  }

  std::vector<row> list_rows(const scan_range& range) const {
    const std::lock_guard lock(mutex_);
    std::vector<row> page;
    auto position = rows_.upper_bound({range.after.service, range.after.key});
    if (range.after.service < range.service) position = rows_.lower_bound({range.service, ""});
    for (std::size_t bytes = 0; position != rows_.end() && page.size() < range.limit; ++position) {
      if (!range.service.empty() && position->second.service != range.service) break;
      bytes += page.emplace_back(position->second).bytes.size();
      if (bytes >= entry_page::max_bytes) break;
    }
    return page;
  }

  entry_page list_due(const due_query& query) const {
    const std::lock_guard lock(mutex_);
    const auto& after = query.after;
    page_builder page(query.limit);
    auto position = due_by_service_.upper_bound({query.service, after.due, after.key, after.name});
    for (; position != due_by_service_.end(); ++position) {
      const auto& [service, key, name, shard, due, bytes] = *position->second;
      if (service != query.service || due > query.until) break;
      if (shard >= query.shards.size() || query.shards[shard] != '1') continue;
      if (!page.add({service, key, name, shard, due, query.includes_bytes ? bytes : ""})) break;
    }
    return page.take();
  }

  mutable std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, row> rows_;
  entry_map entries_;
  // Two indexes of the entries that have a due time.
  std::map<std::tuple<std::string, std::string, std::uint64_t, std::string>, const entry*> due_by_key_;
  std::map<std::tuple<std::string, std::uint64_t, std::string, std::string>, const entry*> due_by_service_;
};

}  // namespace

std::shared_ptr<store> make_memory_store() { return std::make_shared<memory_store>(); }

}  // namespace troupe::storage
