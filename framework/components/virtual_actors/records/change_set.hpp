// Changes to the entries of one virtual actor that the store may not have yet. Later changes replace earlier
// ones, so a commit that several turns share writes each entry at most once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "virtual_actors/records/entries.hpp"

namespace troupe::virtual_actors {

/// Returns true if `left` comes before `right` in a page of the given order.
bool precedes(const storage::entry& left, const storage::entry& right, storage::entry_order order);

class change_set {
 public:
  struct value {
    std::uint64_t due = 0;
    std::string bytes;
  };

  void put(std::string name, value written);
  void erase(name_range names);
  /// Adds the changes of `later`, which replace those that are already here.
  void merge(change_set later);

  /// Returns the value that has been put under `name`, or null.
  const value* find(std::string_view name) const;
  /// Returns true if the entry has been put or erased.
  bool touches(std::string_view name) const;
  /// Lowers `names.end` so that the changes touch none of `names`.
  void exclude_from(name_range& names) const;
  /// Applies the changes to `page`, which holds the results of `query` up to and including `last`, or all of
  /// them if `last` is null. The page is no longer sorted afterwards.
  void apply(std::vector<storage::entry>& page, const storage::entry_query& query,
             const storage::entry* last) const;
  /// Moves the start of `query` past the erased range that covers it. Returns false if no range does.
  bool skip_erased(storage::entry_query& query) const;
  /// Adds the changes to `update`. `owner` gives the service, the key and the shard.
  void write_to(storage::row_update& update, const storage::entry& owner) const;

  bool empty() const { return puts_.empty() && erased_.empty(); }
  /// Returns the size of the names and values that have been put.
  std::size_t bytes() const { return bytes_; }
  const std::map<std::string, value, std::less<>>& puts() const { return puts_; }
  /// Returns the erased ranges as a map from `first` to `end`. They apply before `puts`.
  const std::map<std::string, std::string, std::less<>>& erased() const { return erased_; }

 private:
  std::map<std::string, value, std::less<>> puts_;
  std::map<std::string, std::string, std::less<>> erased_;  // the ranges neither overlap nor adjoin
  std::size_t bytes_ = 0;
};

}  // namespace troupe::virtual_actors
