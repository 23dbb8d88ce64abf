#include <filesystem>
#include <optional>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include <sqlite3.h>
#include <sys/stat.h>

#include "virtual_actors/storage/backends.hpp"

namespace troupe::storage {

namespace {

constexpr const char* sqlite_tables = R"(
  BEGIN IMMEDIATE;
  CREATE TABLE IF NOT EXISTS troupe_rows (
    service TEXT NOT NULL, key BLOB NOT NULL, version INTEGER NOT NULL, bytes BLOB NOT NULL,
    PRIMARY KEY (service, key));
  CREATE TABLE IF NOT EXISTS troupe_entries (
    service TEXT NOT NULL, key BLOB NOT NULL, name BLOB NOT NULL, shard INTEGER NOT NULL,
    due INTEGER NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (service, key, name));
  CREATE INDEX IF NOT EXISTS troupe_due_by_key ON troupe_entries (service, key, due, name) WHERE due > 0;
  CREATE INDEX IF NOT EXISTS troupe_due_by_time ON troupe_entries (service, due, key, name, shard)
    WHERE due > 0;
  CREATE TABLE IF NOT EXISTS troupe_schema AS SELECT 4 AS version;
  COMMIT)";

constexpr const char* sqlite_schema_version = "SELECT max(version) FROM troupe_schema";
constexpr const char* sqlite_version = R"(
  SELECT version FROM troupe_rows WHERE service = CAST(?1 AS TEXT) AND key = ?2)";
constexpr const char* sqlite_load = R"(
  SELECT service, key, version, CASE WHEN version <> ?3 AND length(bytes) <= ?4 THEN bytes END,
    version <> ?3 AND length(bytes) > ?4
  FROM troupe_rows WHERE service = CAST(?1 AS TEXT) AND key = ?2)";
constexpr const char* sqlite_insert = R"(
  INSERT INTO troupe_rows VALUES (CAST(?1 AS TEXT), ?2, ?3, ?4) ON CONFLICT DO NOTHING)";
constexpr const char* sqlite_update = R"(
  UPDATE troupe_rows SET version = ?3, bytes = ?4
  WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND version = ?5)";
constexpr const char* sqlite_delete = R"(
  DELETE FROM troupe_rows WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND version = ?3)";
constexpr const char* sqlite_list_service = R"(
  SELECT * FROM troupe_rows WHERE service = CAST(?1 AS TEXT) AND key >= ?2 ORDER BY key LIMIT ?3)";
constexpr const char* sqlite_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > (CAST(?1 AS TEXT), ?2) ORDER BY service, key LIMIT ?3)";

constexpr const char* sqlite_put_entry = R"(
  INSERT INTO troupe_entries VALUES (CAST(?1 AS TEXT), ?2, ?3, ?4, ?5, ?6)
  ON CONFLICT DO UPDATE SET shard = ?4, due = ?5, bytes = ?6)";
constexpr const char* sqlite_delete_entries = R"(
  DELETE FROM troupe_entries WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND name >= ?3 AND name < ?4)";
constexpr const char* sqlite_list_entries = R"(
  SELECT * FROM troupe_entries WHERE (service, key, name) > (CAST(?1 AS TEXT), ?2, ?3)
  ORDER BY service, key, name)";
// These three return the size of an entry, and leave out its bytes if that exceeds ?5.
constexpr const char* sqlite_read_ascending = R"(
  SELECT service, key, name, shard, due, CASE WHEN length(bytes) <= ?5 THEN bytes END, length(bytes)
  FROM troupe_entries WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND name >= ?3 AND name < ?4
  ORDER BY name)";
constexpr const char* sqlite_read_descending = R"(
  SELECT service, key, name, shard, due, CASE WHEN length(bytes) <= ?5 THEN bytes END, length(bytes)
  FROM troupe_entries WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND name >= ?3 AND name < ?4
  ORDER BY name DESC)";
constexpr const char* sqlite_read_due = R"(
  SELECT service, key, name, shard, due, CASE WHEN length(bytes) <= ?5 THEN bytes END, length(bytes)
  FROM troupe_entries INDEXED BY troupe_due_by_key
  WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND (due, name) >= (?4, ?3) AND due > 0 ORDER BY due, name)";
constexpr const char* sqlite_count = R"(
  SELECT '', '', max(name), 0, 0, '', count(*) FROM (
    SELECT name FROM troupe_entries WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND name >= ?3 AND name < ?4
    ORDER BY name LIMIT ?5))";
constexpr const char* sqlite_list_due = R"(
  SELECT service, key, name, shard, due, CASE WHEN ?7 THEN bytes END
  FROM troupe_entries INDEXED BY troupe_due_by_time
  WHERE service = CAST(?1 AS TEXT) AND (due, key, name) > (?3, ?4, ?5) AND due > 0 AND due <= ?6
    AND substr(?2, shard + 1, 1) = CAST('1' AS BLOB)
  ORDER BY due, key, name)";

/// The busy handler, which waits for another process's lock. It polls at a short, fixed interval, because
/// SQLite's default backoff grows to 100 ms and lets other writers starve this one. `timeout` points to a
/// `duration`.
int wait_for_lock(void* timeout, int attempts) {
  constexpr duration poll_interval = 250us;
  std::this_thread::sleep_for(poll_interval);
  return attempts < *static_cast<const duration*>(timeout) / poll_interval;
}

class sqlite_statement {
 public:
  /// Does nothing if the statement is already prepared. Returns false on error.
  bool prepare(sqlite3* connection, const char* sql) {
    if (handle_) return true;
    sqlite3_stmt* statement = nullptr;
    sqlite3_prepare_v2(connection, sql, -1, &statement, nullptr);
    handle_.reset(statement);
    return statement != nullptr;
  }

  /// Binds `values` and executes the statement. Calls `visit` with this object for each row of the result,
  /// until it returns false. Returns false on error.
  bool run(const auto& visit, const auto&... values) {
    [[maybe_unused]] int index = 0;
    (bind(++index, values), ...);
    while (sqlite3_step(handle_.get()) == SQLITE_ROW && visit(*this)) continue;
    return sqlite3_reset(handle_.get()) == SQLITE_OK;
  }

  // These functions decode the current row of the result.
  std::uint64_t number(int column) const {
    return static_cast<std::uint64_t>(sqlite3_column_int64(handle_.get(), column));
  }
  row to_row() const { return {bytes(0), bytes(1), number(2), bytes(3)}; }
  entry to_entry() const {
    return {bytes(0), bytes(1), bytes(2), static_cast<std::uint32_t>(number(3)), number(4), bytes(5)};
  }

 private:
  void bind(int index, const std::string& value) {
    sqlite3_bind_blob64(handle_.get(), index, value.data(), value.size(), nullptr);
  }
  void bind(int index, std::uint64_t value) {
    sqlite3_bind_int64(handle_.get(), index, static_cast<std::int64_t>(value));
  }
  std::string bytes(int column) const {
    const auto* const first = static_cast<const char*>(sqlite3_column_blob(handle_.get(), column));
    return {first, first + sqlite3_column_bytes(handle_.get(), column)};
  }

  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> handle_{nullptr, sqlite3_finalize};
};

std::optional<ino_t> inode_of(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 ? std::optional(status.st_ino) : std::nullopt;
}

class sqlite_database final : public database {
 public:
  result<void> open(const store_location& location, if_missing on_missing) {
    const auto& path = location.address;
    timeout_ = location.options.request_timeout;
    name_ = "the store " + path;
    sqlite3* connection = nullptr;
    const auto opened = sqlite3_open_v2(
        path.c_str(), &connection, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
    file_.reset(connection);
    if (opened != SQLITE_OK) return roll_back_with_error();
    sqlite3_busy_handler(connection, wait_for_lock, &timeout_);
    if (!execute(location.options.is_durable ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL"))
      return roll_back_with_error();
    // Without a limit, the write-ahead log never shrinks from its peak size.
    if (!execute("PRAGMA journal_size_limit = 67108864")) return roll_back_with_error();
    if (on_missing == if_missing::create && location.options.uses_write_ahead_log && !use_write_ahead_log())
      return roll_back_with_error();
    if (on_missing == if_missing::create && !has_tables() && !execute(sqlite_tables))
      return roll_back_with_error();
    if (!has_tables())
      return error{code::not_found, name_ + " does not contain Troupe's tables; check the path"};
    if (auto status = check_version(); !status) return status;
    // A process may have died between writing a commit and syncing it. A checkpoint syncs it before it is
    // read.
    if (on_missing == if_missing::create) execute("PRAGMA wal_checkpoint(PASSIVE)");
    for (const auto* const suffix : {"-wal", "-shm"}) {
      const auto log_path = std::string(sqlite3_db_filename(connection, "main")) + suffix;
      if (const auto inode = inode_of(log_path)) log_files_.emplace_back(log_path, *inode);
    }
    return {};
  }

  result<void> check_version() override {
    const auto stored = select_number(sqlite_schema_version);
    return stored ? check_schema(static_cast<std::int64_t>(*stored), name_) : roll_back_with_error();
  }

  batch_result<row> load(std::span<const row> queries, std::uint32_t max_bytes) override {
    return run_batch<row>("BEGIN", queries, [&](const row& query, auto& response) {
      response = row{query.service, query.key};
      const auto keep = [&](const sqlite_statement& found) {
        const bool is_too_large = found.number(4) != 0;
        response = is_too_large ? std::nullopt : std::optional(found.to_row());
        return false;
      };
      return select(sqlite_load, keep, query.service, query.key, query.version, max_bytes);
    });
  }

  batch_result<save_result> save(std::span<const row_update> updates) override {
    return run_batch<save_result>("BEGIN IMMEDIATE", updates, [&](const row_update& update, auto& outcome) {
      outcome = write_row(update);
      return outcome && (outcome == save_result::conflict || write_entries(update));
    });
  }

  batch_result<entry_page> read(std::span<const entry_query> queries, std::uint32_t max_bytes) override {
    return run_batch<entry_page>("BEGIN", queries, [&](const entry_query& query, auto& response) {
      return read_page(query, max_bytes, response);
    });
  }

  result<std::vector<row>> scan(const scan_range& range) override {
    if (const auto status = check_file(); !status) return status.error();
    std::vector<row> page;
    std::size_t bytes = 0;
    const auto append = [&](const sqlite_statement& found) {
      bytes += page.emplace_back(found.to_row()).bytes.size();
      return bytes < entry_page::max_bytes;
    };
    const auto& [service, after, limit] = range;
    if (service.empty() ? select(sqlite_list, append, after.service, after.key, limit)
                        : select(sqlite_list_service, append, service, first_key(range), limit))
      return page;
    return roll_back_with_error();
  }

  result<entry_page> scan_due(const due_query& query) override {
    return scan_page(sqlite_list_due, query.limit, query.service, query.shards, query.after.due,
                     query.after.key, query.after.name, query.until, query.includes_bytes);
  }

  result<entry_page> scan_entries(const entry& after, std::uint32_t limit) override {
    return scan_page(sqlite_list_entries, limit, after.service, after.key, after.name);
  }

  result<void> begin(transaction_kind kind) override {
    return execute_or_fail(kind == transaction_kind::snapshot ? "BEGIN" : "BEGIN IMMEDIATE");
  }
  result<void> delete_all() override {
    return execute_or_fail("DELETE FROM troupe_rows; DELETE FROM troupe_entries");
  }
  result<void> delete_service(const std::string& service) override {
    for (const auto* const sql : {"DELETE FROM troupe_rows WHERE service = CAST(?1 AS TEXT)",
                                  "DELETE FROM troupe_entries WHERE service = CAST(?1 AS TEXT)"})
      if (!select_number(sql, service)) return roll_back_with_error();
    return {};
  }
  result<void> commit() override { return execute_or_fail("COMMIT"); }

 private:
  result<void> execute_or_fail(const char* sql) {
    return execute(sql) ? result<void>() : roll_back_with_error();
  }

  /// Prepares `sql`, which must be a constant, on its first use. See `sqlite_statement::run`.
  bool select(const char* sql, const auto& visit, const auto&... values) {
    auto& statement = statements_[sql];
    return statement.prepare(file_.get(), sql) && statement.run(visit, values...);
  }
  bool modify(const char* sql, const auto&... values) {
    return select(
        sql, [](const sqlite_statement&) { return true; }, values...);
  }

  /// Calls `respond` with each request and the place for its response, in one transaction. `respond` returns
  /// false if SQLite reports an error.
  template <class Response, class Request, class Responder>
  batch_result<Response> run_batch(const char* begin_statement, std::span<const Request> requests,
                                   const Responder& respond) {
    if (const auto status = check_file(); !status) return status.error();
    const bool needs_transaction = sqlite3_get_autocommit(file_.get()) != 0;
    if (needs_transaction && !modify(begin_statement)) return roll_back_with_error();
    std::vector<std::optional<Response>> responses;
    for (const auto& request : requests)
      if (!respond(request, responses.emplace_back())) return roll_back_with_error();
    if (needs_transaction && !modify("COMMIT")) return roll_back_with_error();
    return responses;
  }

  result<entry_page> scan_page(const char* sql, std::uint32_t limit, const auto&... values) {
    if (const auto status = check_file(); !status) return status.error();
    page_builder page(limit);
    const auto append = [&](const sqlite_statement& found) { return page.add(found.to_entry()); };
    if (!select(sql, append, values...)) return roll_back_with_error();
    return page.take();
  }

  // The next four functions return nothing, or false, if SQLite reports an error.

  /// Executes a query for a single number. Returns 0 if it finds no row.
  std::optional<std::uint64_t> select_number(const char* sql, const auto&... values) {
    std::uint64_t number = 0;
    const auto keep = [&](const sqlite_statement& found) {
      number = found.number(0);
      return false;
    };
    return select(sql, keep, values...) ? std::optional(number) : std::nullopt;
  }

  std::optional<save_result> write_row(const row_update& update) {
    const auto& [service, key, new_version, bytes, store_time] = update.new_row;
    const auto expected = update.expected_version;
    if (new_version == 0 && expected == 0) {
      const auto stored = select_number(sqlite_version, service, key);
      if (!stored) return std::nullopt;
      return *stored == 0 ? save_result::ok : save_result::conflict;
    }
    bool succeeded = false;
    if (new_version == 0)
      succeeded = modify(sqlite_delete, service, key, expected);
    else if (expected == 0)
      succeeded = modify(sqlite_insert, service, key, new_version, bytes);
    else
      succeeded = modify(sqlite_update, service, key, new_version, bytes, expected);
    if (!succeeded) return std::nullopt;
    return sqlite3_changes(file_.get()) == 1 ? save_result::ok : save_result::conflict;
  }

  bool write_entries(const row_update& update) {
    for (const auto& [service, key, first, end] : update.deletions)
      if (!modify(sqlite_delete_entries, service, key, first, end)) return false;
    for (const auto& [service, key, name, shard, due, bytes] : update.entries)
      if (!modify(sqlite_put_entry, service, key, name, shard, due, bytes)) return false;
    return true;
  }

  bool read_page(const entry_query& query, std::uint32_t max_bytes, std::optional<entry_page>& response) {
    const auto& [service, key, first, end] = query.range;
    const auto row_version = select_number(sqlite_version, service, key);
    if (!row_version) return false;
    page_builder page(query.limit);
    bool is_too_large = false;
    const auto append = [&](const sqlite_statement& found) {
      is_too_large = page.bytes() + found.number(6) > max_bytes;
      return !is_too_large && page.add(found.to_entry());
    };
    const auto count = [&](const sqlite_statement& found) {
      return page.set_count(found.number(6), found.to_entry().name), true;
    };
    const auto* const by_name =
        query.order == entry_order::by_name ? sqlite_read_ascending : sqlite_read_descending;
    const bool succeeded = query.order == entry_order::by_due ? select(sqlite_read_due, append, service, key,
                                                                       first, query.first_due, max_bytes)
                           : query.order == entry_order::count_by_name
                               ? select(sqlite_count, count, service, key, first, end, query.limit)
                               : select(by_name, append, service, key, first, end, max_bytes);
    if (!is_too_large) response = page.take(*row_version);
    return succeeded;
  }

  /// Fails if a path no longer leads to the open database or its write-ahead log. The rows would be stale,
  /// and new saves could be lost.
  result<void> check_file() {
    int has_moved = 0;
    sqlite3_file_control(file_.get(), nullptr, SQLITE_FCNTL_HAS_MOVED, &has_moved);
    if (has_moved != 0)
      return error{code::unavailable,
                   name_ +
                       " was deleted or replaced; stop all nodes, delete its old -wal and -shm files, "
                       "and then start the nodes"};
    for (const auto& [path, inode] : log_files_)
      if (inode_of(path) != inode)
        return error{code::unavailable,
                     path +
                         " was deleted or replaced while the store was open; to keep the latest saves, "
                         "shut down all nodes gracefully before you start one or take a backup"};
    return {};
  }

  bool execute(const char* sql) {
    return sqlite3_exec(file_.get(), sql, nullptr, nullptr, nullptr) == SQLITE_OK;
  }

  /// Returns SQLite's last error, and rolls back the open transaction if there is one. The code is
  /// `unavailable` only if another process holds a lock.
  error roll_back_with_error() {
    const bool is_locked = sqlite3_errcode(file_.get()) == SQLITE_BUSY;
    error last_error{is_locked ? code::unavailable : code::failed_precondition,
                     name_ + ": " + sqlite3_errmsg(file_.get())};
    if (file_ && sqlite3_get_autocommit(file_.get()) == 0) execute("ROLLBACK");
    return last_error;
  }

  bool has_tables() { return select_number(sqlite_schema_version).value_or(0) != 0; }

  bool use_write_ahead_log() {
    // If several processes switch to WAL mode at once, SQLite returns SQLITE_BUSY without calling the busy
    // handler.
    for (int attempts = 0; !execute("PRAGMA journal_mode = WAL"); ++attempts)
      if (sqlite3_errcode(file_.get()) != SQLITE_BUSY || wait_for_lock(&timeout_, attempts) == 0)
        return false;
    return true;
  }

  std::string name_;
  duration timeout_{};
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> file_{nullptr, sqlite3_close};
  std::unordered_map<const char*, sqlite_statement> statements_;
  std::vector<std::pair<std::string, ino_t>> log_files_;  // the -wal and -shm files; empty unless in WAL mode
};

}  // namespace

result<std::unique_ptr<database>> open_sqlite(const store_location& location, if_missing on_missing) {
  const auto& path = location.address;
  if (std::error_code ignored; on_missing == if_missing::fail && !std::filesystem::exists(path, ignored))
    return error{code::not_found, "SQLite database " + path + " does not exist"};
  auto backend = std::make_unique<sqlite_database>();
  if (const auto opened = backend->open(location, on_missing); !opened) return opened.error();
  return std::unique_ptr<database>(std::move(backend));
}

}  // namespace troupe::storage
