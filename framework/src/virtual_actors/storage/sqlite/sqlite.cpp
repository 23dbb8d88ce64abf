#include <filesystem>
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
constexpr const char* sqlite_save = R"(
  INSERT INTO troupe_rows VALUES (CAST(?1 AS TEXT), ?2, ?3, ?4, ?5, ?6)
  ON CONFLICT DO UPDATE SET version = ?3, due = ?5, bytes = ?6 WHERE version = ?3 - 1)";
constexpr const char* sqlite_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > (CAST(?1 AS TEXT), ?2) ORDER BY service, key LIMIT ?3)";
constexpr const char* sqlite_list_due = R"(
  SELECT service, key, version, shard, due, NULL FROM troupe_rows
  WHERE service = CAST(?1 AS TEXT) AND (due, key) > (?2, ?3) AND due > 0 AND due <= ?4
    AND substr(?5, shard + 1, 1) = x'31'
  ORDER BY due, key LIMIT ?6)";

/// For another process's lock. SQLite's own pauses grow to 100 ms, in which the others always come first.
int waits_for_lock(void*, int times) {
  constexpr duration pause = 250us;
  std::this_thread::sleep_for(pause);
  return times < database_patience / pause;
}

class sqlite_statement {
 public:
  bool prepare(sqlite3* in, const char* text) {
    sqlite3_stmt* made = nullptr;
    sqlite3_prepare_v2(in, text, -1, &made, nullptr);
    handle_.reset(made);
    return made != nullptr;
  }

  /// Appends the rows that it gives.
  template <class... Values>
  bool run(std::vector<row>& into, const Values&... values) {
    [[maybe_unused]] int place = 0;
    (bind(++place, values), ...);
    while (sqlite3_step(handle_.get()) == SQLITE_ROW)
      into.push_back(
          {bytes(0), bytes(1), number(2), static_cast<std::uint32_t>(number(3)), number(4), bytes(5)});
    return sqlite3_reset(handle_.get()) == SQLITE_OK;
  }

  /// The first that it gives; 0 where there is none.
  std::int64_t one_number() {
    return sqlite3_step(handle_.get()) == SQLITE_ROW ? sqlite3_column_int64(handle_.get(), 0) : 0;
  }

 private:
  void bind(int place, const std::string& value) {
    sqlite3_bind_blob64(handle_.get(), place, value.data(), value.size(), nullptr);
  }
  void bind(int place, std::uint64_t value) {
    sqlite3_bind_int64(handle_.get(), place, static_cast<std::int64_t>(value));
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
  result<void> open(const std::string& path, bool syncs_each_commit, if_missing then) {
    name_ = "the store " + path;
    sqlite3* made = nullptr;
    const auto opened = sqlite3_open_v2(
        path.c_str(), &made, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
    file_.reset(made);
    if (opened != SQLITE_OK) return failure();
    sqlite3_busy_handler(made, waits_for_lock, nullptr);
    if (!execute(syncs_each_commit ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL"))
      return failure();
    // Else the log stays as long as it has ever been.
    if (!execute("PRAGMA journal_size_limit = 67108864")) return failure();
    if (version() == 0) {
      if (then == if_missing::fail) return error{code::not_found, name_ + " has no tables of Troupe's"};
      if (!make_tables()) return failure();
    }
    if (auto known = check_schema(version(), name_); !known) return known;
    if (!load_.prepare(made, sqlite_load) || !save_.prepare(made, sqlite_save) ||
        !list_.prepare(made, sqlite_list) || !list_due_.prepare(made, sqlite_list_due))
      return failure();
    return {};
  }

  result<std::vector<row>> load(std::span<const row> known) override {
    std::vector<row> found;
    for (const auto& each : known) {
      const auto before = found.size();
      if (!load_.run(found, each.service, each.key, each.version)) return failure();
      if (found.size() == before) found.push_back({each.service, each.key});
    }
    return found;
  }

  result<std::vector<save_result>> save(std::span<const row> next) override {
    std::vector<save_result> outcomes;
    std::vector<row> none;
    int is_gone = 0;
    sqlite3_file_control(file_.get(), nullptr, SQLITE_FCNTL_HAS_MOVED, &is_gone);
    if (is_gone != 0)
      return error{code::unavailable, name_ + " was deleted or replaced: start this node anew"};
    if (!execute("BEGIN IMMEDIATE")) return failure();
    for (const auto& each : next) {
      if (!save_.run(none, each.service, each.key, each.version, each.shard, each.due, each.bytes))
        return failure();
      outcomes.push_back(sqlite3_changes(file_.get()) == 1 ? save_result::ok : save_result::conflict);
    }
    if (!execute("COMMIT")) return failure();
    return outcomes;
  }

  result<std::vector<row>> scan(const scan_range& which) override {
    std::vector<row> page;
    const auto& [due, after, most] = which;
    const bool done =
        due ? list_due_.run(page, due->service, after.due, after.key, due->until, due->shards, most)
            : list_.run(page, after.service, after.key, most);
    if (!done) return failure();
    return page;
  }

 private:
  bool execute(const char* text) {
    return sqlite3_exec(file_.get(), text, nullptr, nullptr, nullptr) == SQLITE_OK;
  }

  /// Why the last thing failed. Ends the transaction, if there is one.
  error failure() {
    error why{code::unavailable, name_ + ": " + sqlite3_errmsg(file_.get())};
    if (file_ && sqlite3_get_autocommit(file_.get()) == 0) execute("ROLLBACK");
    return why;
  }

  std::int64_t version() {
    sqlite_statement asked;
    return asked.prepare(file_.get(), "SELECT version FROM troupe_schema") ? asked.one_number() : 0;
  }

  bool make_tables() {
    // Of processes that do this at once, SQLite refuses some without having them wait.
    for (int times = 0; !execute("PRAGMA journal_mode = WAL"); ++times)
      if (sqlite3_errcode(file_.get()) != SQLITE_BUSY || waits_for_lock(nullptr, times) == 0) return false;
    return execute(sqlite_tables);
  }

  std::string name_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> file_{nullptr, sqlite3_close};
  sqlite_statement load_, save_, list_, list_due_;
};

}  // namespace

result<std::unique_ptr<database>> open_sqlite(std::string_view place, if_missing then) {
  const std::string path(place.substr(0, place.find('?')));
  const auto option = place.substr(path.size());
  if (!option.empty() && option != "?synchronous=full")
    return error{code::invalid_argument, "behind the path of a store only ?synchronous=full may stand"};
  if (std::error_code unseen; then == if_missing::fail && !std::filesystem::exists(path, unseen))
    return error{code::not_found, "there is no file " + path};
  auto made = std::make_unique<sqlite_database>();
  if (const auto opened = made->open(path, !option.empty(), then); !opened) return opened.error();
  return std::unique_ptr<database>(std::move(made));
}

}  // namespace troupe::storage
