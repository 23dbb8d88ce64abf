// The changes that one turn makes to `state_map`s and `state_log`s, and the reads of those collections.
//
// Clearing a map or dropping much of a log only changes the head row. The old items become *garbage*, which
// the cleanup entry removes one page at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "virtual_actors/transaction/actor_storage.hpp"

namespace troupe::virtual_actors {

/// Returns the names of the entries that hold `keys`. Throws `application_error` if a key is invalid.
name_range names_of(const actor_record& head, detail::collection_id collection,
                    const detail::key_range& keys);
detail::log_bounds bounds_of(const actor_record& head, detail::collection_id log);
/// Reads the next page of `scan`, which is empty at the end. Throws `application_error` if an item is corrupt
/// or has been dropped from a log, or if `stored` fails.
task<> read_next_page(actor_storage& stored, detail::item_scan& scan, read_view view);
/// Stages the removal of the first page of `names`, and returns true if more may follow. One commit for all
/// entries could take longer than the store's timeout, and would delay other actors.
task<bool> erase_page(actor_storage& stored, name_range names);
/// Drops the items that have reached the age limit of their log, and removes a page of each collection's
/// garbage.
task<> sweep_collections(actor_storage& stored, std::uint64_t now);

/// Functions that take a key throw as `names_of` does.
class collection_edits {
 public:
  /// `stored` must outlive this object.
  explicit collection_edits(actor_storage& stored) : stored_(stored) {}

  /// `put` and `append` also throw `application_error` if the item is too large, and then change nothing.
  void put(detail::collection_id collection, std::string_view key, detail::write_function write);
  void erase(detail::collection_id map, const detail::key_range& keys);
  /// Returns the item's position.
  std::uint64_t append(detail::collection_id log, const log_retention& retention,
                       detail::write_function write);
  void truncate(detail::collection_id log, std::uint64_t first);

  /// Returns the value that is being edited in place, or loads it.
  task<std::shared_ptr<detail::state_value>> edit(detail::collection_id collection, std::string key,
                                                  detail::value_factory make_value);
  /// Stages the values among `names` that are being edited in place. Throws as `put` does.
  void flush(const name_range& names);
  /// Applies the changes of this turn to `item`, which was read earlier. Returns false if it has been erased.
  bool refresh(detail::collection_id collection, detail::stored_item& item);

  /// Returns the names of the items that this turn may have added, in order.
  const std::vector<std::string>& puts() const { return puts_; }

  /// Drops the items that the appended ones push out of their logs. Call it before each commit.
  void apply_retention();

  /// Counts the events that `refresh` cannot see: early commits, and the clearing of a map.
  std::uint64_t revision = 0;
  /// An estimate of what the next commit writes. The owner resets it.
  std::size_t uncommitted_bytes = 0;

 private:
  struct appended_item {
    detail::collection_id log;
    std::uint64_t position;
    log_retention retention;
  };

  struct edited_item {
    std::shared_ptr<detail::state_value> value;
    flat_struct staged{};  // so that early commits do not write it again unchanged
  };

  std::string name_of(detail::collection_id collection, std::string_view key) const;
  void stage_item(const std::string& name, const flat_struct& value);
  log_index& index_of(detail::collection_id log);

  actor_storage& stored_;
  std::vector<appended_item> appended_;        // since the last `apply_retention`
  std::map<std::string, edited_item> edited_;  // by the names of their entries
  /// Owns the values of `edited_`, also after they are erased, because the handler may still refer to them.
  std::vector<std::unique_ptr<detail::state_value>> values_;
  std::vector<std::string> puts_;
};

}  // namespace troupe::virtual_actors
