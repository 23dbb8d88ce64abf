#include "virtual_actors/collection_edits.hpp"

#include <algorithm>
#include <utility>

#include "virtual_actors/stored_row.hpp"

namespace troupe::virtual_actors {

namespace {

using detail::collection_id;

constexpr std::size_t max_key_bytes = 1024;

name_range positions_of(collection_id log, std::uint64_t first, std::uint64_t end) {
  return names_of(log, {encode_number(first), encode_number(end)});
}

std::string name_of_item(collection_id collection, std::string_view key) {
  return names_of(collection, {std::string(key), std::string(key) + '\0'}).first;
}

detail::stored_item parse_item(const actor_storage& stored, const std::string& name, std::string_view bytes) {
  const auto value = parse_struct(bytes);
  if (!value) throw framework_error(code::data_loss, stored.name() + ": an item: " + value.error().message);
  return {name.substr(item_prefix(0).size()), value->owner(), value->get()};
}

/// Returns the consecutive items from `position` on that are in memory. Most readers of a log follow its end.
std::vector<storage::entry> peek_log(const actor_storage& stored, const std::string& prefix,
                                     std::uint64_t position, std::uint64_t end, read_view view) {
  std::vector<storage::entry> found;
  for (std::size_t bytes = 0; position < end && bytes < storage::entry_page::max_bytes; ++position) {
    auto name = prefix + encode_number(position);
    auto known = stored.peek(name, view);
    if (!known || !*known) break;
    found.push_back({.name = std::move(name), .bytes = std::move(**known)});
    bytes += found.back().bytes.size();
  }
  return found;
}

task<std::vector<storage::entry>> read_log_page(actor_storage& stored, detail::item_scan& scan,
                                                read_view view) {
  const auto prefix = item_prefix(scan.collection);
  for (auto& position = *scan.position;;) {
    auto bounds = bounds_of(stored.head(view), scan.collection);
    if (!scan.keys.end || scan.waits_at_end) scan.keys.end = encode_number(bounds.end);
    bounds.end = std::min(bounds.end, decode_number(*scan.keys.end));
    if (position >= bounds.end) co_return {};
    if (position < bounds.first && position != 0 && !scan.skips_dropped)
      throw application_error(code::out_of_range, "item " + std::to_string(position) +
                                                      " of the log is no longer retained; the oldest is " +
                                                      std::to_string(bounds.first));
    const auto first = std::max(position, bounds.first);
    if (first >= bounds.end) co_return {};
    const auto end = std::min(bounds.end, first + scan.page_items);
    storage::entry_page page{peek_log(stored, prefix, first, end, view)};
    const auto names = positions_of(scan.collection, first, end);
    const storage::entry_query query{.range = {.first = names.first, .end = names.end},
                                     .limit = scan.page_items};
    if (page.entries.empty()) page = co_await stored.read(query, 1, view);
    if (bounds_of(stored.head(view), scan.collection).first > first) continue;  // dropped during the read
    if (page.entries.empty() ||
        page.entries.back().name != prefix + encode_number(first + page.entries.size() - 1))
      throw framework_error(code::data_loss,
                            stored.name() + ": the store lacks items of a log; restore it from a backup");
    position = first + page.entries.size();
    co_return std::move(page.entries);
  }
}

task<std::vector<storage::entry>> read_map_page(actor_storage& stored, detail::item_scan& scan,
                                                read_view view) {
  const auto names = names_of(scan.collection, scan.keys);
  storage::entry_page page;
  if (names.end == names.first + '\0') {
    auto bytes = co_await stored.get(names.first, view);
    if (bytes) page.entries.push_back({.name = names.first, .bytes = std::move(*bytes)});
  } else if (names.first < names.end) {
    storage::entry_query query{.range = {.first = names.first, .end = names.end}, .limit = scan.page_items};
    if (scan.is_descending) query.order = storage::entry_order::by_name_descending;
    page = co_await stored.read(query, 1, view);
  }
  scan.is_exhausted = !page.is_full;
  co_return std::move(page.entries);
}

}  // namespace

name_range names_of(collection_id collection, const detail::key_range& keys) {
  // A bound may be a key followed by a zero byte.
  if (std::max(keys.first.size(), keys.end ? keys.end->size() : 0) > max_key_bytes + 1)
    throw framework_error(code::invalid_argument,
                          "a key of a state_map can have up to " + std::to_string(max_key_bytes) + " bytes");
  const auto prefix = item_prefix(collection);
  return {prefix + keys.first, keys.end ? prefix + *keys.end : name_range::starting_with(prefix).end};
}

detail::log_bounds bounds_of(const actor_record& head, collection_id log) {
  const auto found = std::ranges::find(head.logs, log, &log_index::id);
  return found != head.logs.end() ? detail::log_bounds{found->first, found->end} : detail::log_bounds();
}

task<> read_next_page(actor_storage& stored, detail::item_scan& scan, read_view view) {
  const auto read_page = scan.position ? read_log_page : read_map_page;
  const auto entries = co_await read_page(stored, scan, view);
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry)
    scan.page.push_back(parse_item(stored, entry->name, entry->bytes));
  scan.page_items = std::min(4 * scan.page_items, detail::item_scan::max_page_items);
}

void drop_expired_items(actor_storage& stored, std::uint64_t now) {
  auto& changes = stored.stage();
  for (auto& index : changes.head.logs) {
    const auto first = index.first;
    index.drop_expired(now);
    changes.own.erase(positions_of(index.id, first, index.first));
  }
}

// --- Edits ---------------------------------------------------------------------------------------------

flat_struct collection_edits::stage_item(const std::string& name, detail::write_function write) {
  auto value = flat_struct::written_by(write);
  if (const auto storable = check_storable(value, "an item"); !storable)
    throw framework_error(storable.error().code, stored_.name() + ": " + storable.error().message);
  stored_.stage().head.may_have_entries = true;
  stored_.stage().own.put(name, {0, std::string(value.bytes())});
  return value;
}

void collection_edits::put(collection_id collection, std::string_view key, detail::write_function write) {
  const auto name = name_of_item(collection, key);
  const auto value = stage_item(name, write);
  puts_.push_back(name);
  if (const auto edited = edited_.find(name); edited != edited_.end()) edited->second->read(value.get());
}

void collection_edits::erase(const name_range& names) {
  if (names.first >= names.end) return;
  stored_.stage().own.erase(names);
  edited_.erase(edited_.lower_bound(names.first), edited_.lower_bound(names.end));
}

task<std::shared_ptr<detail::state_value>> collection_edits::edit(collection_id collection, std::string key,
                                                                  detail::value_factory make_value) {
  const auto name = name_of_item(collection, key);
  const auto bytes = co_await stored_.get(name);
  if (const auto edited = edited_.find(name); edited != edited_.end()) co_return edited->second;
  auto* const value = values_.emplace_back(make_value()).get();
  bytes ? value->read(parse_item(stored_, name, *bytes).value) : puts_.push_back(name);
  co_return edited_[name] = std::shared_ptr<detail::state_value>(value, [](auto*) {});
}

void collection_edits::flush(const name_range& names) {
  for (auto edited = edited_.lower_bound(names.first); edited != edited_.end() && edited->first < names.end;
       ++edited)
    stage_item(edited->first, [&](auto target) { edited->second->write(target); });
}

bool collection_edits::refresh(collection_id collection, detail::stored_item& item) {
  const auto name = item_prefix(collection) + item.key;
  flush(name_range::only(name));
  if (stored_.staged() == nullptr || !stored_.staged()->own.touches(name)) return true;
  const auto* const written = stored_.staged()->own.find(name);
  if (written != nullptr) item = parse_item(stored_, name, written->bytes);
  return written != nullptr;
}

log_index& collection_edits::index_of(collection_id log) {
  auto& logs = stored_.stage().head.logs;
  const auto found = std::ranges::find(logs, log, &log_index::id);
  return found != logs.end() ? *found : logs.emplace_back(log_index{log});
}

std::uint64_t collection_edits::append(collection_id log, const log_retention& retention,
                                       detail::write_function write) {
  const auto position = index_of(log).end;
  put(log, encode_number(position), write);
  ++index_of(log).end;
  appended_.push_back({log, position, retention});
  return position;
}

void collection_edits::truncate(collection_id log, std::uint64_t first) {
  const auto before = bounds_of(stored_.head(read_view::current_turn), log);
  if (std::min(first, before.end) <= before.first) return;
  auto& index = index_of(log);
  index.drop_before(first);
  erase(positions_of(log, before.first, index.first));
}

void collection_edits::apply_retention() {
  const auto now = stored_.runtime().reminder_time();
  for (const auto& [log, position, retention] : std::exchange(appended_, {})) {
    const auto* const staged = stored_.stage().own.find(item_prefix(log) + encode_number(position));
    if (staged == nullptr) continue;  // the turn has dropped the item again
    auto& index = index_of(log);
    const auto first = index.first;
    index.add(position, staged->bytes.size(), retention, now);
    erase(positions_of(log, first, index.first));
  }
}

}  // namespace troupe::virtual_actors
