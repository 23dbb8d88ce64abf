// The head row of one virtual actor: its state, and a small, bounded amount of bookkeeping. Everything that
// can grow is an entry (entries.hpp). `Actor` in idl/troupe/stored.capnp is the stored form, and describes
// the fields. Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/flat_struct.hpp"
#include "virtual_actors/records/log_index.hpp"
#include "virtual_actors/records/logged_call.hpp"
#include "virtual_actors/records/suspect.hpp"

namespace troupe::virtual_actors {

struct collection_sweep {
  detail::collection_id id = 0;
  std::uint64_t generation = 0;
  bool has_garbage = false;
};

/// A default-constructed record belongs to an actor that has no row.
struct actor_record {
  /// Parses a stored row. Fails with `data_loss` if the row is corrupt.
  static result<actor_record> parse(std::string_view bytes);
  /// Like `parse`, for a row that may not exist.
  static result<actor_record> of(const storage::row& row) {
    return row.version != 0 ? parse(row.bytes) : actor_record();
  }
  /// REQUIRES: the state and the results have passed `check_storable`.
  std::string serialize() const;

  /// Returns an estimate of the record's size in memory.
  std::size_t memory_bytes() const;
  /// Returns true if the actor does not exist, or has been deleted.
  bool is_deleted() const { return !state && expires_at == 0 && !may_have_entries; }
  /// Deletes what `virtual_actor::delete_actor` does. The entries are removed afterwards, a page at a time.
  void delete_contents();
  /// Returns when the row can be removed provided that the actor has no entries, or 0 if it cannot.
  std::uint64_t removal_time() const;
  /// Returns when the actor or a suspect expires or there are entries to drop, or 0.
  std::uint64_t next_cleanup() const;
  /// Returns what precedes the key in the name of each current item of `collection`.
  std::string item_prefix(detail::collection_id collection) const;
  /// Returns the names of the current items. Items with lower names are garbage.
  name_range live_items(detail::collection_id collection) const;

  flat_struct state;
  std::uint64_t term = 0;
  std::uint64_t saved_at = 0;  // 0 if the actor has no row
  std::uint64_t expires_at = 0;
  std::uint64_t cleanup_at = 0;
  std::uint64_t call_entries_until = 0;
  std::uint64_t last_message_number = 0;
  std::uint32_t state_version = 0;
  std::uint32_t held_senders = 0;
  bool may_have_entries = false;
  bool is_purging = false;
  std::vector<std::shared_ptr<const logged_call>> calls;  // shared, because each turn copies the record
  std::vector<log_index> logs;
  std::vector<collection_sweep> sweeps;
  std::vector<suspect> suspects;
  flat_struct newer_form;  // the stored record, if it has fields of a later release, which are written back
};

/// Returns the earlier of two times, where 0 means never.
inline std::uint64_t earlier_of(std::uint64_t left, std::uint64_t right) {
  return left == 0 || (right != 0 && right < left) ? right : left;
}

}  // namespace troupe::virtual_actors
