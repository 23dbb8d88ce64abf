#include "store_copy.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <random>
#include <span>
#include <thread>

#include <fcntl.h>
#include <kj/common.h>
#include <unistd.h>

#include "command.hpp"
#include "virtual_actors/records/actor_record.hpp"
#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/records.hpp"
#include "virtual_actors/sharding/store_health.hpp"
#include "virtual_actors/storage/backends.hpp"

namespace troupe::command {

namespace {

using database_ptr = std::unique_ptr<storage::database>;

constexpr std::uint32_t page_size = 1024;  // the store also limits a page by its size

result<database_ptr> connect_store(const std::string& location, storage::if_missing on_missing) {
  auto parsed = value_or_throw(storage::parse_location(location));
  if (parsed.address == "memory")
    throw command_error(exit_usage, "a store in memory cannot be copied; name an SQLite or PostgreSQL store");
  // One statement deletes all rows of the target.
  parsed.options.request_timeout = std::max<duration>(parsed.options.request_timeout, 1min);
  return storage::connect_database(std::move(parsed), on_missing);
}

/// Rejects a URI in place of a file name. The error does not quote it, because it may contain a password.
void require_file_name(const std::string& file) {
  if (file.find("://") != std::string::npos)
    throw command_error(exit_usage, "the backup must be a file, not a URI; check the order of the arguments");
}

/// Unlike a store location, `file` may contain any character, such as the colons of a timestamp.
database_ptr open_backup(const std::string& file, storage::if_missing on_missing) {
  return value_or_throw(
      storage::open_sqlite({std::filesystem::absolute(file), {.uses_write_ahead_log = false}}, on_missing));
}

/// Returns true for the rows of actors, and for the kinds of rows that a later release has added.
bool has_user_data(const std::string& service) {
  return service != virtual_actors::schema_service && !virtual_actors::is_transient_service(service);
}

struct store_survey {
  bool has_actors = false;
  std::map<std::pair<std::string, std::string>, std::uint64_t> internal_versions;  // by service and key
};

/// Reads Troupe's own rows, but only the first row of each service's actors.
store_survey survey_store(storage::database& store) {
  store_survey survey;
  for (storage::scan_range range{.limit = 1};;) {
    const auto page = value_or_throw(store.scan(range));
    if (page.empty()) return survey;
    range.after = page.front();
    survey.has_actors |= has_user_data(range.after.service);
    if (virtual_actors::is_internal_service(range.after.service)) {
      survey.internal_versions[{range.after.service, range.after.key}] = range.after.version;
    } else {
      range.after = {range.after.service + '\1'};  // sorts after all keys of this service
    }
  }
}

/// Returns true if nodes keep writing Troupe's own rows whose service starts with `prefix`.
bool has_live_nodes(storage::database& store, const std::string& prefix = {}) {
  const auto read_versions = [&] {
    auto versions = survey_store(store).internal_versions;
    std::erase_if(versions, [&](const auto& row) { return !row.first.first.starts_with(prefix); });
    return versions;
  };
  const auto before = read_versions();
  if (before.empty()) return false;
  constexpr duration poll_interval = 250ms;
  for (duration waited{0}; waited < 3 * sharding::store_health::heartbeat_interval; waited += poll_interval) {
    std::this_thread::sleep_for(poll_interval);
    if (read_versions() != before) return true;
  }
  return false;
}

void require_may_overwrite(storage::database& target, const copy_options& options) {
  if (options.overwrite) return;
  // An actor that has not yet handled its first message has entries, but no row.
  if (survey_store(target).has_actors || !value_or_throw(target.scan_entries({}, 1)).entries.empty())
    throw command_error(exit_failed, "the target store contains actors; pass --overwrite to replace them");
}

/// Checks an existing target before opening it for writing, so that a rejected target stays unchanged.
database_ptr connect_target(const std::string& location, const copy_options& options) {
  if (const auto existing = connect_store(location, storage::if_missing::fail)) {
    if (!options.force && has_live_nodes(**existing))
      throw command_error(exit_failed,
                          "running nodes are using the target store; stop them, or pass --force");
    require_may_overwrite(**existing, options);
  } else if (existing.error().code != code::not_found) {
    value_or_throw(result<void>(existing.error()));
  }
  return value_or_throw(connect_store(location, storage::if_missing::create));
}

void report_damage(std::uint64_t count, const copy_options& options) {
  if (count == 0) return;
  const auto problem = "the source has " + std::to_string(count) +
                       " damaged rows or entries, which 'troupe actor store check' lists";
  if (!options.force)
    throw command_error(exit_failed, problem + "; nothing was copied, pass --force to copy them too");
  std::fprintf(stderr, "troupe: warning: %s\n", problem.c_str());
}

void save_all(storage::database& target, std::span<const storage::row_update> updates) {
  for (const auto outcome : value_or_throw(target.save(updates)))
    if (outcome != storage::save_result::ok)
      throw command_error(exit_failed, "the target store rejected a row, and was left unchanged");
}

/// Returns the number of damaged rows.
std::uint64_t copy_rows(storage::database& source, storage::database& target, copy_totals& totals) {
  std::uint64_t damaged = 0;
  for (storage::scan_range range{.limit = page_size};;) {
    auto page = value_or_throw(source.scan(range));
    if (page.empty()) return damaged;
    range.after = {page.back().service, page.back().key};
    std::vector<storage::row_update> insertions;
    for (auto& row : page) {
      if (virtual_actors::is_transient_service(row.service)) continue;
      if (!virtual_actors::is_internal_service(row.service))
        damaged += !virtual_actors::actor_record::parse(row.bytes);
      if (has_user_data(row.service)) {
        ++totals.rows;
        totals.bytes += row.bytes.size();
      }
      insertions.push_back({std::move(row)});
    }
    if (!insertions.empty()) save_all(target, insertions);
  }
}

/// Returns the number of damaged entries.
std::uint64_t copy_entries(storage::database& source, storage::database& target, copy_totals& totals) {
  std::uint64_t damaged = 0;
  for (storage::entry after;;) {
    auto page = value_or_throw(source.scan_entries(after, page_size)).entries;
    if (page.empty()) return damaged;
    after = {page.back().service, page.back().key, page.back().name};
    for (const auto& entry : page) {
      damaged += !virtual_actors::check_entry(entry);
      ++totals.entries;
      totals.bytes += entry.bytes.size();
    }
    // Entries are always saved with a row. This one has version 0, so it is not stored. Its key changes
    // because PostgreSQL would slow down if one transaction kept writing the same key.
    const storage::row_update insertion{.new_row = {"troupe/copy", std::to_string(totals.entries)},
                                        .entries = std::move(page)};
    save_all(target, {&insertion, 1});
  }
}

/// Returns the id of the store, or a new one if it has none.
std::string id_for(storage::database& store) {
  const auto rows = value_or_throw(store.scan({.service = virtual_actors::store_id_service}));
  std::random_device random;
  return rows.empty() ? virtual_actors::encode_number(std::uint64_t{random()} << 32 | random() | 1)
                      : rows.front().bytes;
}

copy_totals copy_actors(storage::database& source, storage::database& target, const copy_options& options) {
  value_or_throw(target.begin(storage::transaction_kind::exclusive));
  require_may_overwrite(target, options);
  // With the source's id, nodes could move to the copy one by one, and lose the source's later writes.
  const storage::row_update own_id{{virtual_actors::store_id_service, "", 1, id_for(target)}};
  value_or_throw(target.delete_all());
  save_all(target, {&own_id, 1});
  value_or_throw(source.begin(storage::transaction_kind::snapshot));
  copy_totals totals;
  const auto damaged_rows = copy_rows(source, target, totals);
  report_damage(damaged_rows + copy_entries(source, target, totals), options);
  value_or_throw(target.commit());
  return totals;
}

[[noreturn]] void throw_write_error(const std::string& path) {
  throw command_error(exit_failed, "cannot write " + path + ": " + std::strerror(errno));
}

void sync_to_disk(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) throw_write_error(path);
  KJ_DEFER(::close(descriptor));
  if (::fsync(descriptor) != 0) throw_write_error(path);
}

}  // namespace

copy_totals back_up_store(const std::string& location, const std::string& file) {
  require_file_name(file);
  const auto require_unused_name = [&] {
    // SQLite would apply a leftover write-ahead log to the new file.
    for (const auto& path : {file, file + "-wal"})
      if (std::filesystem::exists(path))
        throw command_error(exit_failed, path + " already exists; remove it, or choose another name");
  };
  require_unused_name();
  const auto source = value_or_throw(connect_store(location, storage::if_missing::fail));
  auto temporary = file + ".partial-XXXXXX";
  const int descriptor = ::mkstemp(temporary.data());  // with mode 0600
  if (descriptor < 0) throw_write_error(file);
  ::close(descriptor);
  KJ_DEFER(for (const auto* const suffix : {"", "-journal"})::unlink((temporary + suffix).c_str()));
  const auto totals =
      copy_actors(*source, *open_backup(temporary, storage::if_missing::create), {.force = true});
  sync_to_disk(temporary);
  require_unused_name();
  if (::rename(temporary.c_str(), file.c_str()) != 0) throw_write_error(file);
  sync_to_disk(std::filesystem::absolute(file).parent_path());
  return totals;
}

copy_totals restore_store(const std::string& file, const std::string& location, const copy_options& options) {
  require_file_name(file);
  const auto source = open_backup(file, storage::if_missing::fail);
  return copy_actors(*source, *connect_target(location, options), options);
}

copy_totals copy_store(const std::string& from, const std::string& to, const copy_options& options) {
  const auto source = value_or_throw(connect_store(from, storage::if_missing::fail));
  if (!options.force && has_live_nodes(*source))
    throw command_error(exit_failed,
                        "running nodes are using the source store, so the copy would miss their later saves; "
                        "stop them, or pass --force");
  return copy_actors(*source, *connect_target(to, options), options);
}

void drop_service(const std::string& location, const std::string& service) {
  const auto store = value_or_throw(connect_store(location, storage::if_missing::fail));
  if (has_live_nodes(*store, service + '/'))
    throw command_error(exit_failed, "running nodes are hosting " + service + "; stop them first");
  value_or_throw(store->begin(storage::transaction_kind::exclusive));
  std::vector<storage::row_update> schemas;
  for (const auto& [row, version] : survey_store(*store).internal_versions)
    if (row.first == virtual_actors::schema_service && row.second.substr(0, row.second.find('/')) == service)
      schemas.push_back({{row.first, row.second}, version});
  if (schemas.empty())
    throw command_error(exit_not_found,
                        "the store has no service " + service + "; see troupe actor store check");
  save_all(*store, schemas);
  for (const auto suffix :
       {std::string_view(), virtual_actors::inbox_suffix, virtual_actors::directory_suffix})
    value_or_throw(store->delete_service(service + std::string(suffix)));
  value_or_throw(store->commit());
}

}  // namespace troupe::command
