#include "virtual_actors/collection_edits.hpp"

#include <algorithm>
#include <utility>

#include "base/escape.hpp"
#include "virtual_actors/stored_row.hpp"

namespace troupe::virtual_actors {

namespace {

using detail::collection_id;

constexpr std::size_t max_name_bytes = 100, max_key_bytes = 1024;

std::string prefix_of(const collection_id& collection) {
  if (collection.name.size() > max_name_bytes || collection.name.find('\0') != std::string::npos)
    throw framework_error(code::invalid_argument, "the name of a collection can have up to " +
                                                      std::to_string(max_name_bytes) +
                                                      " bytes, none of which may be zero");
  return entry_name(entry_kind::item, static_cast<char>(collection.type) + collection.name + '\0');
}

name_range positions_of(const std::string& log, std::uint64_t first, std::uint64_t end) {
  return names_of({collection_id::kind::log, log}, {encode_number(first), encode_number(end)});
}

/// Returns the consecutive items from `position` on that are in memory. Most readers of a log follow its end.
std::vector<storage::entry> peek_log(const actor_storage& stored, const std::string& prefix,
                                     std::uint64_t position, std::uint64_t end, read_view view) {
  std::vector<storage::entry> found;
  for (; position < end; ++position) {
    auto name = prefix + encode_number(position);
    auto known = stored.peek(name, view);
    if (!known || !*known) break;
    found.push_back({.name = std::move(name), .bytes = std::move(**known)});
  }
  return found;
}

task<std::vector<storage::entry>> read_entries(actor_storage& stored, const collection_id& collection,
                                               const detail::key_range& keys, storage::entry_query query,
                                               read_view view) {
  std::vector<storage::entry> found;
  if (collection.type == collection_id::kind::log) {
    const auto bounds = bounds_of(stored.head(view), collection.name);
    const auto first = std::clamp(decode_number(keys.first), bounds.first, bounds.end);
    const auto end = std::min(bounds.end, first + query.limit);
    found = peek_log(stored, prefix_of(collection), first, end, view);
    if (found.size() == end - first) co_return found;
    query.range.first = prefix_of(collection) + encode_number(first);
  } else if (query.range.end == query.range.first + '\0') {
    auto bytes = co_await stored.get(query.range.first, view);
    if (bytes) found.push_back({.name = query.range.first, .bytes = std::move(*bytes)});
    co_return found;
  }
  auto page = co_await stored.read(query, query.limit, view);
  co_return std::move(page.entries);
}

}  // namespace

name_range names_of(const collection_id& collection, const detail::key_range& keys) {
  // A bound may be a key followed by a zero byte.
  if (std::max(keys.first.size(), keys.end ? keys.end->size() : 0) > max_key_bytes + 1)
    throw framework_error(code::invalid_argument,
                          "a key of a state_map can have up to " + std::to_string(max_key_bytes) + " bytes");
  const auto prefix = prefix_of(collection);
  return {prefix + keys.first, keys.end ? prefix + *keys.end : name_range::starting_with(prefix).end};
}

detail::log_bounds bounds_of(const actor_record& head, const std::string& log) {
  const auto found = std::ranges::find(head.logs, log, &log_index::name);
  return found != head.logs.end() ? detail::log_bounds{found->first, found->end} : detail::log_bounds();
}

task<std::vector<detail::stored_item>> read_items(actor_storage& stored, collection_id collection,
                                                  detail::key_range keys, std::uint32_t limit,
                                                  bool is_descending, read_view view) {
  std::vector<detail::stored_item> items;
  const auto names = names_of(collection, keys);
  if (limit == 0 || names.first >= names.end) co_return items;
  storage::entry_query query{.range = {.first = names.first, .end = names.end}, .limit = limit};
  if (is_descending) query.order = storage::entry_order::by_name_descending;
  const auto entries = co_await read_entries(stored, collection, keys, query, view);
  const auto prefix_bytes = names.first.size() - keys.first.size();
  for (const auto& entry : entries) {
    const auto value = parse_struct(entry.bytes);
    if (!value)
      throw framework_error(code::data_loss, stored.name() + ": an item of '" +
                                                 escape_control_characters(collection.name) +
                                                 "': " + value.error().message);
    items.push_back({entry.name.substr(prefix_bytes), value->owner(), value->get()});
  }
  co_return items;
}

void drop_expired_items(actor_storage& stored, std::uint64_t now) {
  auto& changes = stored.stage();
  for (auto& index : changes.head.logs) {
    const auto first = index.first;
    index.drop_expired(now);
    changes.own.erase(positions_of(index.name, first, index.first));
  }
}

// --- Edits ---------------------------------------------------------------------------------------------

void collection_edits::put(const collection_id& collection, std::string_view key,
                           detail::write_function write) {
  const auto name = names_of(collection, {std::string(key), std::string(key) + '\0'}).first;
  const auto value = flat_struct::written_by(write);
  if (const auto storable = check_storable(value, "an item"); !storable)
    throw framework_error(storable.error().code, stored_.name() + ": " + storable.error().message);
  stored_.stage().head.may_have_entries = true;
  stored_.stage().own.put(name, {0, std::string(value.bytes())});
}

void collection_edits::erase(const name_range& names) {
  if (names.first < names.end) stored_.stage().own.erase(names);
}

log_index& collection_edits::index_of(const collection_id& log) {
  (void)prefix_of(log);
  auto& logs = stored_.stage().head.logs;
  const auto found = std::ranges::find(logs, log.name, &log_index::name);
  return found != logs.end() ? *found : logs.emplace_back(log_index{log.name});
}

std::uint64_t collection_edits::append(const collection_id& log, const log_retention& retention,
                                       detail::write_function write) {
  const auto position = index_of(log).end;
  put(log, encode_number(position), write);
  ++index_of(log).end;
  appended_.push_back({log, position, retention});
  return position;
}

void collection_edits::truncate(const collection_id& log, std::uint64_t first) {
  const auto before = bounds_of(stored_.head(read_view::current_turn), log.name);
  if (std::min(first, before.end) <= before.first) return;
  auto& index = index_of(log);
  index.drop_before(first);
  erase(positions_of(log.name, before.first, index.first));
}

void collection_edits::apply_retention() {
  const auto now = stored_.runtime().reminder_time();
  for (const auto& [log, position, retention] : std::exchange(appended_, {})) {
    const auto* const staged = stored_.stage().own.find(prefix_of(log) + encode_number(position));
    if (staged == nullptr) continue;  // the turn has dropped the item again
    auto& index = index_of(log);
    const auto first = index.first;
    index.add(position, staged->bytes.size(), retention, now);
    erase(positions_of(log.name, first, index.first));
  }
}

}  // namespace troupe::virtual_actors
