// Runs the same contract tests against every store backend, and tests the failures specific to each backend.
#include <atomic>

#include <sqlite3.h>

#include "scratch_directory.hpp"
#include "store_calls.hpp"

namespace {

using namespace troupe;
using namespace troupe::test::store_calls;
using test::postgres_fixture;

std::string scan_keys(store& backend, scan_range range) {
  std::string keys;
  for (range.limit = 2;;) {
    const auto page = value_or_fail(start_operation(backend, &store::scan, range).get());
    if (page.empty()) return keys;
    for (const auto& entry : page) keys += entry.key;
    range.after = page.back();
  }
}

void check_scans(store& backend) {
  for (const row& entry : {row{"s", "a", 1, 0, 30}, row{"s", "b", 1, 2, 10}, row{"s", "c", 1, 1, 10},
                           row{"s", "d", 1, 0, 10}, row{"s", "e", 1, 0, 10}, row{"s", "f", 1, 0, 31},
                           row{"s", "g", 1, 0, 5}, row{"s", "g", 2, 0, 0}, row{"r", "h", 1, 0, 10}})
    CHECK(save(backend, entry) == save_result::ok);
  CHECK(scan_keys(backend, {}) == "habcdefg");
  CHECK(scan_keys(backend, {.due = {{"s", 30, "101"}}}) == "bdea");
  CHECK(scan_keys(backend, {.service = "s"}) == "abcdefg");
  CHECK(scan_keys(backend, {.service = "r"}) == "h");
}

void check_versions(store& backend) {
  for (const auto& key : {std::string(), std::string("\0\xff'", 3), std::string(1024, 'k')}) {
    CHECK(load(backend, {"s", key}).version == 0);
    CHECK(save(backend, {"s", key, 1}) == save_result::ok);
    CHECK(save(backend, {"s", key, 1}) == save_result::conflict);
    CHECK(save(backend, {"s", key, 3}) == save_result::conflict);
    const auto bytes = key + std::string(2 << 20, '\0');
    CHECK(save(backend, {"s", key, 2, 0, 0, bytes}) == save_result::ok);
    CHECK((load(backend, {"s", key, 1}).bytes == bytes));
    CHECK(load(backend, {"s", key, 2}).bytes.empty());
    CHECK(load(backend, {"r", key}).version == 0);
  }
}

void check_deletion(store& backend) {
  CHECK(save(backend, {"d", "", 8}, 7) == save_result::conflict);
  CHECK(save(backend, {"d", "", 0}, 0) == save_result::ok);
  CHECK(save(backend, {"d", "", 1ull << 60, 0, 5}, 0) == save_result::ok);
  CHECK(value_or_fail(start_operation(backend, &store::scan, {.service = "d"}).get()).size() == 1);
  CHECK(save(backend, {"d", "", 0}, 0) == save_result::conflict);
  CHECK(save(backend, {"d", "", 0}, 7) == save_result::conflict);
  CHECK(save(backend, {"d", "", 0}, 1ull << 60) == save_result::ok);
  CHECK(load(backend, {"d", ""}).version == 0);
  CHECK(value_or_fail(start_operation(backend, &store::scan, {.due = {{"d", 30, "1"}}}).get()).empty());
  CHECK(save(backend, {"d", "", 1ull << 61}, 1ull << 60) == save_result::conflict);
}

void check_races(store& first, store& second) {
  for (std::uint64_t version = 1; version <= 3; ++version) {
    std::vector<std::future<result<save_result>>> saves;
    for (int i = 0; i < 400; ++i)
      saves.push_back(
          start_operation(i % 2 == 0 ? first : second, &store::save,
                          {{"race", std::to_string(i / 4), version, 0, 0, std::to_string(i)}, version - 1}));
    int winners = 0;
    for (std::size_t i = 0; i < saves.size(); ++i) {
      if (value_or_fail(saves[i].get()) == save_result::conflict) continue;
      ++winners;
      CHECK(load(first, {"race", std::to_string(i / 4)}).bytes == std::to_string(i));
    }
    CHECK(winners == 100);
  }
}

/// Checks scans, versioned saves and concurrent saves on the store at `location`. Opens the store from two
/// threads at once, which also tests for races in the creation of its tables.
void check_contract(const std::string& location) {
  auto opening = std::async(std::launch::async, [&] { return open(location); });
  const auto first = value_or_fail(open(location)), second = value_or_fail(opening.get());
  check_scans(*first);
  check_versions(*first);
  check_deletion(*first);
  check_races(*first, location == "memory" ? *first : *second);
}

/// While it exists, counts how often SQLite syncs a write-ahead log that was opened after its construction.
class sync_counter {
 public:
  sync_counter() {
    file_system_.zName = "counting";
    file_system_.xOpen = [](sqlite3_vfs*, const char* name, sqlite3_file* file, int flags, int* out_flags) {
      const auto status = real_file_system()->xOpen(real_file_system(), name, file, flags, out_flags);
      if (status != SQLITE_OK || (flags & SQLITE_OPEN_WAL) == 0) return status;
      static const auto real_sync = file->pMethods->xSync;
      static auto methods = *file->pMethods;
      methods.xSync = [](sqlite3_file* log, int mode) { return ++count, real_sync(log, mode); };
      file->pMethods = &methods;
      return status;
    };
    sqlite3_vfs_register(&file_system_, 1);
  }
  sync_counter(const sync_counter&) = delete;
  ~sync_counter() {
    sqlite3_vfs_unregister(&file_system_);
    sqlite3_vfs_register(real_file_system(), 1);
  }

  static inline std::atomic<int> count = 0;

 private:
  static sqlite3_vfs* real_file_system() { return sqlite3_vfs_find("unix"); }

  sqlite3_vfs file_system_ = *real_file_system();
};

}  // namespace

TEST_CASE("the in-memory store satisfies the store contract") { check_contract("memory"); }

TEST_CASE("SQLite satisfies the store contract and rejects an unknown schema version") {
  const scratch_directory directory;
  const std::string file = directory.path() / "a store.db";
  CHECK(open(file, if_missing::fail).error().code == code::not_found);
  check_contract(file);
  CHECK(load(*value_or_fail(open("sqlite:" + file + "?durability=full")), {"s", "g"}).version == 2);
  sqlite3* raw = nullptr;
  sqlite3_open(file.c_str(), &raw);
  sqlite3_exec(raw, "UPDATE troupe_schema SET version = version + 1", nullptr, nullptr, nullptr);
  sqlite3_close(raw);
  const auto rejection = open(file).error();
  CHECK(rejection.code == code::failed_precondition);
  CHECK(rejection.message.find("has schema version 2, but this release supports version 1") !=
        std::string::npos);
}

TEST_CASE("SQLite syncs each commit before acknowledging it, unless durability is relaxed") {
  const scratch_directory directory;
  const sync_counter counter;
  const auto count_syncs = [&](const std::string& location) {
    const auto backend = value_or_fail(open((directory.path() / location).string()));
    save(*backend, {"s", "ann", 1});
    sync_counter::count = 0;
    for (std::uint64_t version = 2; version <= 11; ++version) save(*backend, {"s", "ann", version});
    return sync_counter::count.load();
  };
  CHECK(count_syncs("a.db") >= 10);
  CHECK(count_syncs("b.db?durability=relaxed") == 0);
}

TEST_CASE("while SQLite is locked, loads succeed and queued saves fail") {
  const scratch_directory directory;
  const std::string file = directory.path() / "a.db";
  const auto backend = value_or_fail(open(file + "?request_timeout=500ms"));
  sqlite3* raw = nullptr;
  sqlite3_open(file.c_str(), &raw);
  sqlite3_exec(raw, "BEGIN IMMEDIATE", nullptr, nullptr, nullptr);
  std::vector<std::future<result<save_result>>> saves;
  for (int i = 0; i < 100; ++i) saves.push_back(start_save(*backend, {"s", "ann", 1}));  // one batch each
  CHECK(load(*backend, {"s", "ann"}).version == 0);
  CHECK(fails_with(saves.front().get(), "locked"));
  CHECK(fails_with(saves.back().get(), "waited more than 500 ms"));
  sqlite3_close(raw);
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
}

TEST_CASE("loads and saves fail if the SQLite file has been deleted") {
  const scratch_directory directory;
  const auto backend = value_or_fail(open((directory.path() / "a.db").string()));
  std::filesystem::remove(directory.path() / "a.db");
  CHECK(fails_with(start_save(*backend, {"s", "ann", 1}).get(), "deleted"));
  CHECK(fails_with(try_load(*backend, {"s", "ann"}), "deleted"));
}

TEST_CASE("the SQLite write-ahead log shrinks after a large write") {
  const scratch_directory directory;
  const auto backend = value_or_fail(open((directory.path() / "a.db").string()));
  save(*backend, {.service = "s", .key = "peak", .version = 1, .bytes = std::string(80u << 20, 'x')});
  for (std::uint64_t version = 1; version <= 3; ++version) save(*backend, {"s", "ann", version});
  CHECK(std::filesystem::file_size(directory.path() / "a.db-wal") <= 64u << 20);
}

TEST_CASE("an invalid store location is rejected without revealing the password") {
  const scratch_directory directory;
  CHECK(open(directory.write("notes", std::string(200, 'x')).string())
            .error()
            .message.ends_with("file is not a database"));
  CHECK(!open((directory.path() / "no" / "folder.db").string()));
  for (const auto* location :
       {"", ":memory:", "mysql://ann:secret@db", "host=db password=secret", "a.db?fast",
        "a.db?durability=secret", "a.db?pool_size=1", "a.db?request_timeout=secret",
        "postgresql://ann:secret@[::1", "postgresql://ann:secret@127.0.0.1:1/bank",
        "postgresql://ann:secret%zz@127.0.0.1:1/bank", "postgresql://ann:x@secret@127.0.0.1:1/bank",
        "postgresql://127.0.0.1:secret/x@127.0.0.1:1/bank",
        "postgresql://127.0.0.1:1/bank?password=a&secret=b", "postgresql://[::1/bank?password=secret"})
    CHECK(open(location).error().message.find("secret") == std::string::npos);
  CHECK(open("postgresql://ann:secret@127.0.0.1:1/bank").error().message.find("refused") !=
        std::string::npos);
  CHECK(open("postgresql://ann:%zz@127.0.0.1:1/bank").error().message.find("malformed") != std::string::npos);
}

TEST_CASE("PostgreSQL satisfies the store contract and survives a crash and a failover") {
  if (!has_postgres()) return;
  const postgres_fixture primary;
  CHECK(open(primary.uri(), if_missing::fail).error().code == code::not_found);
  check_contract(primary.uri());

  const postgres_fixture standby(&primary);
  primary.execute("ALTER SYSTEM SET synchronous_standby_names = '*'");
  const auto backend = value_or_fail(open(standby.uri() + "," + primary.host()));
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
  primary.crash();
  primary.start();
  standby.crash();  // restarting avoids the standby's 5 s reconnect delay
  standby.start();
  CHECK(save(*backend, {"s", "ann", 2}) == save_result::ok);
  primary.crash();
  CHECK(start_operation(*backend, &store::save, {{"s", "ann", 3}, 2}).get().error().code ==
        code::unavailable);
  standby.promote();
  CHECK(load(*backend, {"s", "ann"}).version == 2);
  CHECK(save(*backend, {"s", "ann", 3}) == save_result::ok);

  standby.execute("DROP FUNCTION troupe_save");
  CHECK(save(*value_or_fail(open(standby.uri())), {"s", "ann", 4}) == save_result::ok);
  standby.execute("UPDATE troupe_schema SET version = version + 1");
  CHECK(open(standby.uri()).error().code == code::failed_precondition);
}
