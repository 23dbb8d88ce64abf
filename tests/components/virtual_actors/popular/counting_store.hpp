// A store that counts the operations on another one, and lets a test hold back or fail commits.
#pragma once

#include <algorithm>
#include <memory>

#include "puppet.hpp"

namespace popular {

namespace storage = troupe::storage;

/// Counts what actors read and write. Of Troupe's own rows, it counts only the reads of the catalog.
class counting_store final : public storage::store {
 public:
  struct commit {
    void fail() const { on_done(troupe::error{troupe::code::unavailable, "the connection was lost"}); }

    storage::row_update update;
    storage::callback<storage::save_result> on_done;
  };

  explicit counting_store(std::shared_ptr<storage::store> observed) : inner(std::move(observed)) {}

  void load(storage::row query, storage::callback<storage::row> on_done) override {
    catalog_reads += query.service == "troupe/id" || query.service == "troupe/schema";
    if (!is_actor(query)) return inner->load(std::move(query), std::move(on_done));
    inner->load(std::move(query), [this, finish = track(on_done)](troupe::result<storage::row> row) {
      if (row) bytes_read += row->bytes.size();
      finish(std::move(row));
    });
  }
  void save(storage::row_update update, storage::callback<storage::save_result> on_done) override {
    if (!is_actor(update.new_row)) return inner->save(std::move(update), std::move(on_done));
    ++commits;
    bytes_written += update.new_row.bytes.size();
    rows_written += 1 + update.entries.size() + update.deletions.size();
    for (const auto& range : update.deletions) bytes_written += range.first.size() + range.end.size();
    for (const auto& entry : update.entries) bytes_written += entry.name.size() + entry.bytes.size();
    if (!intercept || !intercept({update, on_done})) inner->save(std::move(update), track(on_done));
  }
  void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override {
    ++reads;
    inner->read(std::move(query), [this, finish = track(on_done)](troupe::result<storage::entry_page> page) {
      if (page)
        for (const auto& entry : page->entries) bytes_read += entry.name.size() + entry.bytes.size();
      finish(std::move(page));
    });
  }
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override {
    catalog_reads += range.service == "troupe/schema";
    inner->scan(std::move(range), std::move(on_done));
  }
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override {
    ++scans;
    inner->scan_due(std::move(query), std::move(on_done));
  }

  /// Makes the next commit of the actor `key` wait in `held`.
  void hold_next_commit(const std::string& key) {
    held = {};
    intercept = [this, key](const commit& next) {
      if (held.on_done || next.update.new_row.key != key) return false;
      held = next;
      return true;
    };
  }
  void release_held() const { inner->save(held.update, held.on_done); }

  const std::shared_ptr<storage::store> inner;
  std::function<bool(const commit&)> intercept;  // returns true to keep an actor's commit from `inner`
  commit held;
  std::uint64_t bytes_read = 0, bytes_written = 0, rows_written = 0, reads = 0, commits = 0,
                catalog_reads = 0, scans = 0, max_in_flight = 0;

 private:
  static bool is_actor(const storage::row& row) { return row.service.find('/') == std::string::npos; }

  template <class Value>
  storage::callback<Value> track(const storage::callback<Value>& on_done) {
    max_in_flight = std::max(max_in_flight, ++in_flight_);
    return [this, on_done](troupe::result<Value> outcome) { --in_flight_, on_done(std::move(outcome)); };
  }

  std::uint64_t in_flight_ = 0;
};

/// Call this before adding nodes.
inline counting_store& count_traffic(troupe::testing::cluster& nodes) {
  const auto counting = std::make_shared<counting_store>(store_of(nodes));
  store_of(nodes) = counting;
  return *counting;
}

}  // namespace popular
