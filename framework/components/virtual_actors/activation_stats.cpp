#include "virtual_actors/activation_stats.hpp"

#include <algorithm>
#include <charconv>

#include <kj/encoding.h>

#include <troupe/actor_key.hpp>

#include "virtual_actors/stored_json.hpp"
#include "wire/marked_field.hpp"

namespace troupe::virtual_actors {

namespace {

// Inserts `candidate` into `ranking`, which is sorted by `field` in descending order and has at most `limit`
// entries.
void insert_ranked(std::vector<activation_stats::entry>& ranking, const activation_stats::entry& candidate,
                   std::uint64_t activation_stats::entry::*field, std::size_t limit) {
  const auto position = std::partition_point(
      ranking.begin(), ranking.end(), [&](const auto& ranked) { return ranked.*field >= candidate.*field; });
  if (position == ranking.end() && ranking.size() == limit) return;
  ranking.insert(position, candidate);
  if (ranking.size() > limit) ranking.pop_back();
}

key_and_shard to_key_and_shard(auto value) {
  return {actor_key_of(value).text, sharding::shard_of(affinity_of(value))};
}

template <class Number>
result<key_and_shard> parse_numeric_key(const std::string& key_text) {
  Number number = 0;
  std::from_chars(key_text.data(), key_text.data() + key_text.size(), number);
  if (actor_key_of(number).text == key_text) return to_key_and_shard(number);
  return error{code::invalid_argument, "invalid key '" + key_text + "'; this service has numeric keys"};
}

result<key_and_shard> parse_key(const std::string& key_text, capnp::Type type) {
  const capnp::Text::Reader text(key_text.c_str(), key_text.size());
  if (type.isText()) return to_key_and_shard(text);
  if (type.isData()) {
    const auto bytes = kj::decodeBase64(text);
    if (bytes.hadErrors)
      return error{code::invalid_argument,
                   "invalid key; this service has binary keys, which must be written in base64"};
    return to_key_and_shard(capnp::Data::Reader(bytes.asPtr()));
  }
  if (type.isBool() && (key_text == "true" || key_text == "false"))
    return to_key_and_shard(key_text == "true");
  if (type.isEnum())
    for (const auto enumerant : type.asEnum().getEnumerants())
      if (enumerant.getProto().getName() == text) return to_key_and_shard(enumerant.getOrdinal());
  return key_text.starts_with('-') ? parse_numeric_key<std::int64_t>(key_text)
                                   : parse_numeric_key<std::uint64_t>(key_text);
}

}  // namespace

capnp::Type key_type(const interface_descriptor& interface) {
  const std::string method_name(interface.methods.front().name);
  const auto params = interface.schema().getMethodByName(method_name.c_str()).getParamType();
  return wire::field_search(wire::affinity_annotation).find(params).front().path.back().getType();
}

result<key_and_shard> parse_actor_key(const interface_descriptor& interface, const std::string& key_text) {
  return parse_key(key_text, key_type(interface));
}

std::string format_actor_key(const interface_descriptor& interface, const std::string& key) {
  if (!key_type(interface).isData()) return key;
  return kj::encodeBase64(kj::arrayPtr(key.data(), key.size()).asBytes()).cStr();
}

examined_row examine_row(const storage::row& row) {
  auto parsed = row.version != 0 ? actor_record::parse(row.bytes) : actor_record();
  if (!parsed) return {{}, parsed.error()};
  return {std::move(*parsed), std::nullopt};
}

void activation_stats::merge(const activation_stats& other, std::size_t limit) {
  for (const auto& candidate : other.busiest) insert_ranked(busiest, candidate, &entry::calls, limit);
  for (const auto& candidate : other.largest) insert_ranked(largest, candidate, &entry::bytes, limit);
}

task<activation_stats> collect_activation_stats(const activation_manager& manager,
                                                const interface_descriptor& interface, std::size_t limit) {
  activation_stats stats;
  for (sharding::shard shard = 0; shard < manager.runtime().shards; ++shard) {
    for (const auto& actor : manager.table().list_shard(shard)) {
      const activation_stats::entry candidate{actor->key().text, actor->scheduling.calls,
                                              actor->state_bytes()};
      insert_ranked(stats.busiest, candidate, &activation_stats::entry::calls, limit);
      insert_ranked(stats.largest, candidate, &activation_stats::entry::bytes, limit);
    }
    if (manager.table().has_any(shard)) co_await await_callback<bool>([](auto resume) { resume(true); });
  }
  for (auto* const ranking : {&stats.busiest, &stats.largest})
    for (auto& ranked : *ranking) ranked.key = format_actor_key(interface, ranked.key);
  co_return stats;
}

task<result<actor_location>> locate(activation_manager& manager, const interface_descriptor& interface,
                                    std::string key_text) {
  const auto parsed = parse_actor_key(interface, key_text);
  if (!parsed) co_return parsed.error();
  const auto& [key, shard] = *parsed;
  // If this replica does not serve the shard, `admit` refreshes the cached table of shard owners.
  co_await manager.ownership().admit(shard);
  storage::row query{manager.runtime().service, key};
  const auto stored_row = co_await manager.runtime().load(query);
  if (!stored_row)
    co_return error{code::unavailable,
                    stored_row.error().message + ": " + manager.runtime().last_store_error};
  auto examined = examine_row(*stored_row);
  const auto& assignment = manager.leases().current_directory().shards[shard];
  const auto actor = manager.table().find(shard, key);
  co_return actor_location{.shard = shard,
                           .owner = manager.leases().name_of(assignment.owner),
                           .previous_owner = manager.leases().name_of(assignment.previous_owner),
                           .owned_since = assignment.term,
                           .now = manager.runtime().store_time(),
                           .is_live = actor != nullptr,
                           .turn_elapsed = actor && actor->scheduling.is_busy
                                               ? manager.runtime().now() - actor->scheduling.turn_started
                                               : 0s,
                           .queued_calls = actor ? actor->scheduling.waiters.waiter_count() : 0,
                           .version = stored_row->version,
                           .bytes = stored_row->bytes.size(),
                           .record = std::make_shared<actor_record>(std::move(examined.record)),
                           .state_schema = manager.runtime().actors.state,
                           .damage = examined.damage};
}

task<result<item_page>> list_items(const runtime_context& runtime, const interface_descriptor& interface,
                                   item_query query) {
  const auto parsed = parse_actor_key(interface, query.key_text);
  if (!parsed) co_return parsed.error();
  storage::row head_query{runtime.service, parsed->first};
  const auto head = co_await runtime.load(head_query);
  if (!head) co_return head.error();
  const auto names = examine_row(*head).record.live_items(query.collection.slot);
  storage::entry_query range{{runtime.service, parsed->first, std::max(names.first, query.cursor), names.end},
                             query.order,
                             0,
                             query.limit};
  const auto stored = co_await runtime.read(range);
  if (!stored) co_return stored.error();
  item_page page{.cursor = stored->is_full ? stored->entries.back().name + '\0' : ""};
  for (const auto& entry : stored->entries) {
    auto item = item_to_json(entry, query.collection, runtime.actors.message_types);
    if (!item) co_return item.error();
    page.items.push_back(*std::move(item));
  }
  co_return page;
}

}  // namespace troupe::virtual_actors
