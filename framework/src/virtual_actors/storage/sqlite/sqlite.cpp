#include <filesystem>
#include <optional>
#include <thread>
#include <utility>

#include <sqlite3.h>

#include "virtual_actors/storage/backends.hpp"

namespace troupe::storage {

namespace {

constexpr const char* sqlite_tables = R"(
  BEGIN IMMEDIATE;
  CREATE TABLE IF NOT EXISTS troupe_rows (
    service TEXT NOT NULL, key BLOB NOT NULL, version INTEGER NOT NULL, shard INTEGER NOT NULL,
    due INTEGER NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (service, key));
  CREATE INDEX IF NOT EXISTS troupe_rows_due ON troupe_rows (service, due, key) WHERE due > 0;
  CREATE TABLE IF NOT EXISTS troupe_schema AS SELECT 1 AS version;
  COMMIT)";
constexpr const char* sqlite_load = R"(
  SELECT service, key, version, shard, due, CASE WHEN version <> ?3 THEN bytes END FROM troupe_rows
  WHERE service = CAST(?1 AS TEXT) AND key = ?2)";
constexpr const char* sqlite_insert = R"(
  INSERT INTO troupe_rows VALUES (CAST(?1 AS TEXT), ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO NOTHING)";
constexpr const char* sqlite_update = R"(
  UPDATE troupe_rows SET version = ?3, shard = ?4, due = ?5, bytes = ?6
  WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND version = ?7)";
constexpr const char* sqlite_delete = R"(
  DELETE FROM troupe_rows WHERE service = CAST(?1 AS TEXT) AND key = ?2 AND version = ?3)";
constexpr const char* sqlite_list_service = R"(
  SELECT * FROM troupe_rows WHERE service = CAST(?1 AS TEXT) AND key >= ?2 ORDER BY key LIMIT ?3)";
constexpr const char* sqlite_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > (CAST(?1 AS TEXT), ?2) ORDER BY service, key LIMIT ?3)";
constexpr const char* sqlite_list_due = R"(
  SELECT service, key, version, shard, due, NULL FROM troupe_rows
  WHERE service = CAST(?1 AS TEXT) AND (due, key) > (?2, ?3) AND due > 0 AND due <= ?4
    AND substr(?5, shard + 1, 1) = x'31'
  ORDER BY due, key LIMIT ?6)";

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
  bool prepare(sqlite3* connection, const char* sql) {
    sqlite3_stmt* statement = nullptr;
    sqlite3_prepare_v2(connection, sql, -1, &statement, nullptr);
    handle_.reset(statement);
    return statement != nullptr;
  }

  /// Binds `values`, executes the statement and appends its result to `rows`. Returns false on error.
  template <class... Values>
  bool run(std::vector<row>& rows, const Values&... values) {
    [[maybe_unused]] int index = 0;
    (bind(++index, values), ...);
    while (sqlite3_step(handle_.get()) == SQLITE_ROW)
      rows.push_back(
          {bytes(0), bytes(1), number(2), static_cast<std::uint32_t>(number(3)), number(4), bytes(5)});
    return sqlite3_reset(handle_.get()) == SQLITE_OK;
  }

  /// Executes the statement and returns the first column of the first row, or 0 if there are no rows.
  std::int64_t query_number() {
    return sqlite3_step(handle_.get()) == SQLITE_ROW ? sqlite3_column_int64(handle_.get(), 0) : 0;
  }

 private:
  void bind(int index, const std::string& value) {
    sqlite3_bind_blob64(handle_.get(), index, value.data(), value.size(), nullptr);
  }
  void bind(int index, std::uint64_t value) {
    sqlite3_bind_int64(handle_.get(), index, static_cast<std::int64_t>(value));
  }
  std::uint64_t number(int column) const {
    return static_cast<std::uint64_t>(sqlite3_column_int64(handle_.get(), column));
  }
  std::string bytes(int column) const {
    const auto* const first = static_cast<const char*>(sqlite3_column_blob(handle_.get(), column));
    return {first, first + sqlite3_column_bytes(handle_.get(), column)};
  }

  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> handle_{nullptr, sqlite3_finalize};
};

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
    if (on_missing == if_missing::create && version() == 0 && !execute(sqlite_tables))
      return roll_back_with_error();
    if (version() == 0)
      return error{code::not_found, name_ + " does not contain Troupe's tables; check the path"};
    if (auto status = check_schema(version(), name_); !status) return status;
    // A process may have died between writing a commit and syncing it. A checkpoint syncs it before it is
    // read.
    if (on_missing == if_missing::create) execute("PRAGMA wal_checkpoint(PASSIVE)");
    if (!load_.prepare(connection, sqlite_load) || !insert_.prepare(connection, sqlite_insert) ||
        !update_.prepare(connection, sqlite_update) || !delete_.prepare(connection, sqlite_delete) ||
        !list_service_.prepare(connection, sqlite_list_service) || !list_.prepare(connection, sqlite_list) ||
        !list_due_.prepare(connection, sqlite_list_due))
      return roll_back_with_error();
    return {};
  }

  result<std::vector<row>> load(std::span<const row> queries) override {
    if (const auto status = check_file(); !status) return status.error();
    std::vector<row> found;
    for (const auto& query : queries) {
      const auto previous_size = found.size();
      if (!load_.run(found, query.service, query.key, query.version)) return roll_back_with_error();
      if (found.size() == previous_size) found.push_back({query.service, query.key});
    }
    return found;
  }

  result<std::vector<write_outcome>> save(std::span<const row_update> updates) override {
    std::vector<write_outcome> outcomes;
    if (const auto status = check_file(); !status) return status.error();
    const bool needs_transaction = sqlite3_get_autocommit(file_.get()) != 0;
    if (needs_transaction && !execute("BEGIN IMMEDIATE")) return roll_back_with_error();
    for (const auto& update : updates) {
      const auto outcome = apply(update);
      if (!outcome) return roll_back_with_error();
      outcomes.push_back(*outcome);
    }
    if (needs_transaction && !execute("COMMIT")) return roll_back_with_error();
    return outcomes;
  }

  result<std::vector<row>> scan(const scan_range& range) override {
    if (const auto status = check_file(); !status) return status.error();
    std::vector<row> page;
    const auto& [due, service, after, limit] = range;
    bool succeeded = false;
    if (due)
      succeeded = list_due_.run(page, due->service, after.due, after.key, due->until, due->shards, limit);
    else if (!service.empty())
      succeeded = list_service_.run(page, service, first_key(range), limit);
    else
      succeeded = list_.run(page, after.service, after.key, limit);
    if (!succeeded) return roll_back_with_error();
    return page;
  }

  result<void> begin(transaction_kind kind) override {
    return execute_or_fail(kind == transaction_kind::snapshot ? "BEGIN" : "BEGIN IMMEDIATE");
  }
  result<void> delete_all() override { return execute_or_fail("DELETE FROM troupe_rows"); }
  result<void> commit() override { return execute_or_fail("COMMIT"); }

 private:
  result<void> execute_or_fail(const char* sql) {
    return execute(sql) ? result<void>() : roll_back_with_error();
  }

  /// Applies one update in the open transaction. Returns nothing if SQLite reports an error.
  std::optional<write_outcome> apply(const row_update& update) {
    const auto& [service, key, new_version, shard, due, bytes] = update.new_row;
    const auto expected = update.expected_version;
    std::vector<row> found;
    if (new_version == 0 && expected == 0) {
      if (!load_.run(found, service, key, expected)) return std::nullopt;
      return found.empty() ? write_outcome::ok : write_outcome::conflict;
    }
    bool succeeded = false;
    if (new_version == 0)
      succeeded = delete_.run(found, service, key, expected);
    else if (expected == 0)
      succeeded = insert_.run(found, service, key, new_version, shard, due, bytes);
    else
      succeeded = update_.run(found, service, key, new_version, shard, due, bytes, expected);
    if (!succeeded) return std::nullopt;
    return sqlite3_changes(file_.get()) == 1 ? write_outcome::ok : write_outcome::conflict;
  }

  /// Fails if the path no longer leads to the open file. Its rows would be stale, and new saves would be
  /// lost.
  result<void> check_file() {
    int has_moved = 0;
    sqlite3_file_control(file_.get(), nullptr, SQLITE_FCNTL_HAS_MOVED, &has_moved);
    if (has_moved == 0) return {};
    return error{code::unavailable,
                 name_ +
                     " was deleted or replaced; stop all nodes, delete its old -wal and -shm files, "
                     "and then start the nodes"};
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

  std::int64_t version() {
    sqlite_statement query;
    return query.prepare(file_.get(), "SELECT version FROM troupe_schema") ? query.query_number() : 0;
  }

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
  sqlite_statement load_, insert_, update_, delete_, list_, list_service_, list_due_;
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
