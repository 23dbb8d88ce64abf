#include "virtual_actors/transaction/collection_edits.hpp"

#include <algorithm>
#include <utility>

#include "virtual_actors/records/stored_row.hpp"

namespace troupe::virtual_actors {

namespace {

using detail::collection_id;

constexpr std::size_t max_key_bytes = 1024;
constexpr std::size_t max_kept_bytes = 64 << 20;

name_range positions_of(const actor_storage& stored, collection_id log, std::uint64_t first,
                        std::uint64_t end) {
  return names_of(stored.head(), log, {encode_number(first), encode_number(end)});
}

collection_sweep& start_sweep(actor_storage& stored, collection_id collection) {
  stored.stage().schedule_cleanup(stored.runtime().store_time() + to_micros(1s));  // for frequent drops
  auto& sweeps = stored.stage().head.sweeps;
  auto sweep = std::ranges::find(sweeps, collection, &collection_sweep::id);
  if (sweep == sweeps.end()) sweep = sweeps.insert(sweep, {collection});
  sweep->has_garbage = true;
  return *sweep;
}

/// Stages the removal of the items that `log` has dropped since its first position was `first`.
void remove_dropped(actor_storage& stored, const log_index& log, std::uint64_t first) {
  if (log.first - first > detail::item_scan::max_page_items)
    start_sweep(stored, log.id);
  else
    stored.stage().own.erase(positions_of(stored, log.id, first, log.first));
}

detail::stored_item parse_item(const actor_storage& stored, const std::string& name, std::string_view bytes) {
  const auto value = parse_struct(bytes);
  if (!value) throw framework_error(code::data_loss, stored.name() + ": an item: " + value.error().message);
  return {key_of_item(name), value->owner(), value->get()};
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
  const auto prefix = stored.head().item_prefix(scan.collection);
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
    const auto query = positions_of(stored, scan.collection, first, end).query(scan.page_items);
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
  const auto names = names_of(stored.head(view), scan.collection, scan.keys);
  storage::entry_page page;
  if (names.end == names.first + '\0') {
    auto bytes = co_await stored.get(names.first, view);
    if (bytes) page.entries.push_back({.name = names.first, .bytes = std::move(*bytes)});
  } else if (names.first < names.end) {
    auto query = names.query(scan.page_items);
    if (scan.is_descending) query.order = storage::entry_order::by_name_descending;
    page = co_await stored.read(query, 1, view);
  }
  if (names.first !=
      names_of(stored.head(view), scan.collection, scan.keys).first)  // cleared during the read
    co_return co_await read_map_page(stored, scan, view);
  scan.is_exhausted = !page.is_full;
  co_return std::move(page.entries);
}

}  // namespace

name_range names_of(const actor_record& head, collection_id collection, const detail::key_range& keys) {
  // A bound may be a key followed by a zero byte.
  if (std::max(keys.first.size(), keys.end ? keys.end->size() : 0) > max_key_bytes + 1)
    throw framework_error(code::invalid_argument,
                          "a key of a state_map can have up to " + std::to_string(max_key_bytes) + " bytes");
  const auto prefix = head.item_prefix(collection);
  return {prefix + keys.first, keys.end ? prefix + *keys.end : name_range::starting_with(prefix).end};
}

detail::log_bounds bounds_of(const actor_record& head, collection_id log) {
  const auto found = std::ranges::find(head.logs, log, &log_index::id);
  return found != head.logs.end() ? detail::log_bounds{found->first, found->end} : detail::log_bounds();
}

task<> read_next_page(actor_storage& stored, detail::item_scan& scan, read_view view) {
  const auto read_page = scan.position ? read_log_page : read_map_page;
  const auto entries = co_await read_page(stored, scan, view);
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    if (scan.kept_bytes && (*scan.kept_bytes += entry->bytes.size()) > max_kept_bytes)
      throw framework_error(code::resource_exhausted, stored.name() + " cannot list more than " +
                                                          format_bytes(max_kept_bytes) +
                                                          " of items; lower the limit, or use scan()");
    scan.page.push_back(parse_item(stored, entry->name, entry->bytes));
  }
  scan.page_items = std::min(4 * scan.page_items, detail::item_scan::max_page_items);
}

task<bool> erase_page(actor_storage& stored, name_range names) {
  constexpr std::uint32_t entries_per_page = 4096;
  const auto query = names.query(entries_per_page);
  const auto page = co_await stored.read(query, 1);
  if (page.is_full) names.end = page.entries.back().name + '\0';
  if (!page.entries.empty()) stored.stage().own.erase(std::move(names));
  co_return page.is_full;
}

task<> sweep_collections(actor_storage& stored, std::uint64_t now) {
  auto& head = stored.stage().head;
  for (auto& index : head.logs) {
    const auto first = index.first;
    index.drop_expired(now);
    remove_dropped(stored, index, first);
  }
  for (auto& sweep : head.sweeps) {
    const name_range garbage{collection_prefix(sweep.id), head.live_items(sweep.id).first};
    if (sweep.has_garbage) sweep.has_garbage = co_await erase_page(stored, garbage);
    if (sweep.has_garbage) stored.stage().schedule_cleanup(now);
  }
}

// --- Edits ---------------------------------------------------------------------------------------------

std::string collection_edits::name_of(collection_id collection, std::string_view key) const {
  return names_of(stored_.head(read_view::current_turn), collection,
                  {std::string(key), std::string(key) + '\0'})
      .first;
}

void collection_edits::stage_item(const std::string& name, const flat_struct& value) {
  if (const auto storable = check_storable(value, "an item"); !storable)
    throw framework_error(storable.error().code, stored_.name() + ": " + storable.error().message);
  stored_.stage().head.may_have_entries = true;
  stored_.stage().own.put(name, {0, std::string(value.bytes())});
  uncommitted_bytes += entry_overhead + name.size() + value.bytes().size();
}

void collection_edits::put(collection_id collection, std::string_view key, detail::write_function write) {
  const auto name = name_of(collection, key);
  const auto value = flat_struct::written_by(write);
  stage_item(name, value);
  puts_.push_back(name);
  if (const auto edited = edited_.find(name); edited != edited_.end()) {
    edited->second.value->read(value.get());
    edited->second.staged = value;
  }
}

void collection_edits::erase(collection_id map, const detail::key_range& keys) {
  const auto names = names_of(stored_.head(read_view::current_turn), map, keys);
  if (names.first >= names.end) return;
  if (keys.first.empty() && !keys.end && stored_.head().may_have_entries)
    ++start_sweep(stored_, map).generation, ++revision;
  else
    stored_.stage().own.erase(names);
  edited_.erase(edited_.lower_bound(names.first), edited_.lower_bound(names.end));
}

task<std::shared_ptr<detail::state_value>> collection_edits::edit(collection_id collection, std::string key,
                                                                  detail::value_factory make_value) {
  const auto name = name_of(collection, key);
  const auto bytes = co_await stored_.get(name);
  if (const auto edited = edited_.find(name); edited != edited_.end()) co_return edited->second.value;
  auto* const value = values_.emplace_back(make_value()).get();
  bytes ? value->read(parse_item(stored_, name, *bytes).value) : puts_.push_back(name);
  uncommitted_bytes += entry_overhead + name.size() + (bytes ? bytes->size() : 0);
  co_return edited_[name].value = std::shared_ptr<detail::state_value>(value, [](auto*) {});
}

void collection_edits::flush(const name_range& names) {
  for (auto edited = edited_.lower_bound(names.first); edited != edited_.end() && edited->first < names.end;
       ++edited) {
    auto& [name, item] = *edited;
    const auto encoded =
        flat_struct::written_by([&value = *item.value](auto target) { value.write(target); });
    if (item.staged && item.staged.bytes() == encoded.bytes()) continue;
    stage_item(name, encoded);
    item.staged = encoded;
  }
}

bool collection_edits::refresh(collection_id collection, detail::stored_item& item) {
  const auto name = name_of(collection, item.key);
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
  remove_dropped(stored_, index, before.first);
}

void collection_edits::apply_retention() {
  const auto now = stored_.runtime().store_time();
  for (const auto& [log, position, retention] : std::exchange(appended_, {})) {
    const auto* const staged = stored_.stage().own.find(name_of(log, encode_number(position)));
    if (staged == nullptr) continue;  // the turn has dropped the item again
    auto& index = index_of(log);
    const auto first = index.first;
    index.add(position, staged->bytes.size(), retention, now);
    remove_dropped(stored_, index, first);
  }
}

}  // namespace troupe::virtual_actors
