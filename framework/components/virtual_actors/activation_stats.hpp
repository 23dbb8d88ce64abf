// Queries about a replica's virtual actors, for the commands `troupe actor stats` and `troupe actor locate`.
// The queries never load (activate) an actor. An actor's key is formatted as in JSON but without quotes: a
// Cap'n Proto `Data` key in base64, and an enum key by name or number.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "virtual_actors/activation_manager.hpp"
#include "wire/annotations.hpp"

namespace troupe::virtual_actors {

capnp::Type key_type(const interface_descriptor& interface);
using key_and_shard = std::pair<std::string, sharding::shard>;
/// Returns the key as the store holds it. Fails with `invalid_argument` if it is not valid for `interface`.
result<key_and_shard> parse_actor_key(const interface_descriptor& interface, const std::string& key_text);
/// The inverse of `parse_actor_key`.
std::string format_actor_key(const interface_descriptor& interface, const std::string& key);

/// A stored row, as far as it can be read.
struct examined_row {
  actor_record record;          // empty if the row is corrupt or does not exist
  std::optional<error> damage;  // set if the row is corrupt
};
examined_row examine_row(const storage::row& row);

struct activation_stats {
  struct entry {
    std::string key;
    std::uint64_t calls = 0;  // calls received since the actor was activated
    std::uint64_t bytes = 0;  // size of the stored record
  };
  std::vector<entry> busiest, largest;  // the top actors by `calls` and by `bytes`, in descending order

  /// Adds the actors of another instance, and keeps the top `limit` of each ranking.
  void merge(const activation_stats& other, std::size_t limit);
};
/// Returns the `limit` busiest and the `limit` largest active actors of `manager`. Yields between shards so
/// that calls keep running.
task<activation_stats> collect_activation_stats(const activation_manager& manager,
                                                const interface_descriptor& interface, std::size_t limit);

/// The ownership and the state of one actor.
struct actor_location {
  sharding::shard shard = 0;
  std::string owner, previous_owner;  // node names; empty if there is none
  std::uint64_t owned_since = 0;      // microseconds since the Unix epoch
  std::uint64_t now = 0;              // on the store's clock
  bool is_live = false;               // the actor is active on this node
  duration turn_elapsed{0};           // how long its current call or timer has been running here
  std::size_t queued_calls = 0;
  std::uint64_t version = 0;
  std::size_t bytes = 0;  // size of the stored row
  std::shared_ptr<const actor_record> record;
  std::optional<capnp::StructSchema> state_schema;  // the expected type of the state
  std::optional<error> damage;                      // see `examined_row`
};
/// Looks up the owner and the state of the virtual actor with the key `key_text`. Fails with
/// `invalid_argument` if that is not a valid key for `interface`, or with the store's error.
task<result<actor_location>> locate(activation_manager& manager, const interface_descriptor& interface,
                                    std::string key_text);

struct item_query {
  std::string key_text;
  wire::collection_field collection;
  std::string cursor{};  // from the previous page, if the order is ascending
  std::uint32_t limit = 256;
  storage::entry_order order = storage::entry_order::by_name;
};
struct item_page {
  std::vector<std::string> items{};  // see `item_to_json`
  std::string cursor;                // empty on the last page
};
task<result<item_page>> list_items(const runtime_context& runtime, const interface_descriptor& interface,
                                   item_query query);

}  // namespace troupe::virtual_actors
