// The `state_map`s and `state_log`s of one activation, as its running handler or hook sees them.
#pragma once

#include "virtual_actors/transaction/collection_edits.hpp"

namespace troupe::virtual_actors {

class activation;

class actor_collections final : public detail::collection_context {
 public:
  explicit actor_collections(activation& actor) : actor_(actor) {}

  task<std::optional<detail::stored_item>> next_item(detail::item_scan& scan) override;
  task<std::uint64_t> count_items(detail::collection_id map, detail::key_range keys) override;
  task<std::shared_ptr<detail::state_value>> edit_item(detail::collection_id map, std::string key,
                                                       detail::value_factory make_value) override;
  void put_item(detail::collection_id map, std::string_view key, detail::write_function write) override {
    edits().put(map, key, write);
  }
  void erase_items(detail::collection_id map, const detail::key_range& keys) override {
    edits().erase(map, keys);
  }
  detail::log_bounds bounds_of(detail::collection_id log) const override;
  std::uint64_t append(detail::collection_id log, const log_retention& retention,
                       detail::write_function write) override {
    return edits().append(log, retention, write);
  }
  void truncate(detail::collection_id log, std::uint64_t first) override { edits().truncate(log, first); }
  task<> wait_for_item(detail::collection_id log, std::uint64_t position) override;

 private:
  /// Throws `application_error` if the handler may change nothing.
  collection_edits& edits();
  /// Returns the edits that `view` includes, or null.
  collection_edits* edits_in(read_view view) const;

  activation& actor_;
};

}  // namespace troupe::virtual_actors
