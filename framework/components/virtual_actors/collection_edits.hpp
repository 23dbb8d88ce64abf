// The changes that one turn makes to `state_map`s and `state_log`s, and the reads of those collections.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "virtual_actors/actor_storage.hpp"

namespace troupe::virtual_actors {

/// Returns the names of the entries that hold `keys`. Throws `application_error` if a name or key is invalid.
name_range names_of(const detail::collection_id& collection, const detail::key_range& keys);
detail::log_bounds bounds_of(const actor_record& head, const std::string& log);
/// Reads the first `limit` items. Throws `application_error` if one is corrupt, or if `stored` fails.
task<std::vector<detail::stored_item>> read_items(actor_storage& stored, detail::collection_id collection,
                                                  detail::key_range keys, std::uint32_t limit,
                                                  bool is_descending, read_view view);
/// Stages the removal of the items that have reached the age limit of their log.
void drop_expired_items(actor_storage& stored, std::uint64_t now);

/// Functions that take a name or a key throw as `names_of` does.
class collection_edits {
 public:
  /// `stored` must outlive this object.
  explicit collection_edits(actor_storage& stored) : stored_(stored) {}

  /// `put` and `append` also throw `application_error` if the item is too large, and then change nothing.
  void put(const detail::collection_id& collection, std::string_view key, detail::write_function write);
  void erase(const name_range& names);
  /// Returns the item's position.
  std::uint64_t append(const detail::collection_id& log, const log_retention& retention,
                       detail::write_function write);
  void truncate(const detail::collection_id& log, std::uint64_t first);

  /// Drops the items that the appended ones push out of their logs. Call it before each commit.
  void apply_retention();

 private:
  struct appended_item {
    detail::collection_id log;
    std::uint64_t position;
    log_retention retention;
  };

  log_index& index_of(const detail::collection_id& log);

  actor_storage& stored_;
  std::vector<appended_item> appended_;  // since the last `apply_retention`
};

}  // namespace troupe::virtual_actors
