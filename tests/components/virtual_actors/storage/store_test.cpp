// Tests the behavior that is specific to SQLite, and the parsing of locations.
#include <atomic>
#include <fstream>
#include <thread>

#include <sqlite3.h>

#include "store_calls.hpp"
#include "support/scratch_directory.hpp"

namespace {

using namespace troupe;
using namespace troupe::test::store_calls;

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

TEST_CASE("SQLite keeps its data when it is reopened, and rejects another schema version") {
  const scratch_directory directory;
  const std::string file = directory.path() / "a store.db";
  CHECK(open(file, if_missing::fail).error().code == code::not_found);
  CHECK(save(*value_or_fail(open(file)), {"s", "ann", 1}) == save_result::ok);
  CHECK(load(*value_or_fail(open("sqlite:" + file + "?durability=full")), {"s", "ann"}).version == 1);
  sqlite3* raw = nullptr;
  sqlite3_open(file.c_str(), &raw);
  sqlite3_exec(raw, "UPDATE troupe_schema SET version = 1", nullptr, nullptr, nullptr);
  sqlite3_close(raw);
  const auto rejection = open(file).error();
  CHECK(rejection.code == code::failed_precondition);
  CHECK(rejection.message.find("has schema version 1, but this release supports version 4") !=
        std::string::npos);
}

TEST_CASE("an open store stops reading and writing once its schema version has risen") {
  const scratch_directory directory;
  const std::string file = directory.path() / "store.db";
  const auto backend = value_or_fail(open(file));
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
  sqlite3* raw = nullptr;
  sqlite3_open(file.c_str(), &raw);
  sqlite3_exec(raw, "UPDATE troupe_schema SET version = 5", nullptr, nullptr, nullptr);
  sqlite3_close(raw);
  std::this_thread::sleep_for(1s);  // A database runs in real time.
  CHECK(fails_with(start_operation(*backend, &store::save, {{"s", "ann", 2}, 1}).get(), "schema version 5"));
  CHECK(fails_with(start_operation(*backend, &store::load, {"s", "ann"}).get(), "schema version 5"));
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

TEST_CASE(
    "saves fail if a file of SQLite's log has been replaced, and closing the store keeps earlier saves") {
  for (const std::string suffix : {"-wal", "-shm"}) {
    const scratch_directory directory;
    const std::string file = directory.path() / "a.db";
    {
      const auto backend = value_or_fail(open(file));
      CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
      std::filesystem::remove(file + suffix);
      CHECK(fails_with(start_save(*backend, {"s", "ann", 2}).get(), suffix + " was deleted"));
      std::ofstream(file + suffix).close();
      CHECK(fails_with(start_save(*backend, {"s", "ann", 2}).get(), suffix + " was deleted"));
    }
    CHECK(load(*value_or_fail(open(file)), {"s", "ann"}).version == 1);
  }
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
