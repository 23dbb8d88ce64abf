// One contract for all stores, and what may happen to each.
#include <future>

#include <doctest/doctest.h>
#include <sqlite3.h>

#include <troupe/virtual_actors/storage/store.hpp>

#include "postgres_fixture.hpp"
#include "scratch_folder.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;
using test::postgres_fixture;

template <class Question, class Answer>
std::future<result<Answer>> begin(store& in, void (store::*verb)(Question, callback<Answer>),
                                  std::type_identity_t<Question> what) {
  const auto told = std::make_shared<std::promise<result<Answer>>>();
  auto answer = told->get_future();
  (in.*verb)(std::move(what), [told](result<Answer> said) { told->set_value(std::move(said)); });
  return answer;
}

template <class Value>
Value sure(result<Value> got) {
  if (!got) FAIL(got.error().describe());
  return std::move(*got);
}
row load(store& from, const row& known) { return sure(begin(from, &store::load, known).get()); }
save_result save(store& to, const row& next) { return sure(begin(to, &store::save, next).get()); }

std::string keys_in(store& from, scan_range which) {
  std::string keys;
  for (which.limit = 2;;) {
    const auto page = sure(begin(from, &store::scan, which).get());
    if (page.empty()) return keys;
    for (const auto& each : page) keys += each.key;
    which.after = page.back();
  }
}

void check_scans(store& it) {
  for (const row& each : {row{"s", "a", 1, 0, 30}, row{"s", "b", 1, 2, 10}, row{"s", "c", 1, 1, 10},
                          row{"s", "d", 1, 0, 10}, row{"s", "e", 1, 0, 10}, row{"s", "f", 1, 0, 31},
                          row{"s", "g", 1, 0, 5}, row{"s", "g", 2, 0, 0}, row{"r", "h", 1, 0, 10}})
    CHECK(save(it, each) == save_result::ok);
  CHECK(keys_in(it, {}) == "habcdefg");
  CHECK(keys_in(it, {.due = {{"s", 30, "101"}}}) == "bdea");
}

void check_versions(store& it) {
  for (const auto& key : {std::string(), std::string("\0\xff'", 3), std::string(1024, 'k')}) {
    CHECK(load(it, {"s", key}).version == 0);
    CHECK(save(it, {"s", key, 1}) == save_result::ok);
    CHECK(save(it, {"s", key, 1}) == save_result::conflict);
    CHECK(save(it, {"s", key, 3}) == save_result::conflict);
    const auto bytes = key + std::string(2 << 20, '\0');
    CHECK(save(it, {"s", key, 2, 0, 0, bytes}) == save_result::ok);
    CHECK((load(it, {"s", key, 1}).bytes == bytes));
    CHECK(load(it, {"s", key, 2}).bytes.empty());
    CHECK(load(it, {"r", key}).version == 0);
  }
}

void check_races(store& one, store& other) {
  for (std::uint64_t version = 1; version <= 3; ++version) {
    std::vector<std::future<result<save_result>>> all;
    for (int i = 0; i < 400; ++i)
      all.push_back(begin(i % 2 == 0 ? one : other, &store::save,
                          {"race", std::to_string(i / 4), version, 0, 0, std::to_string(i)}));
    int winners = 0;
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (sure(all[i].get()) == save_result::conflict) continue;
      ++winners;
      CHECK(load(one, {"race", std::to_string(i / 4)}).bytes == std::to_string(i));
    }
    CHECK(winners == 100);
  }
}

/// It is made by two at once.
void check_contract(const std::string& place) {
  auto opening = std::async(std::launch::async, [&] { return open(place); });
  const auto one = sure(open(place)), other = sure(opening.get());
  check_scans(*one);
  check_versions(*one);
  check_races(*one, place == "memory" ? *one : *other);
}

bool has_postgres() {
  if (postgres_fixture::programs().empty())
    MESSAGE("skipped: PostgreSQL is not installed (tools/test --all does it)");
  return !postgres_fixture::programs().empty();
}

}  // namespace

TEST_CASE("memory keeps the contract of a store") { check_contract("memory"); }

TEST_CASE("SQLite keeps the contract of a store, and tables of a later release are left alone") {
  const scratch_folder here;
  const std::string file = here.path() / "a store.db";
  CHECK(open(file, if_missing::fail).error().code == code::not_found);
  check_contract(file);
  CHECK(load(*sure(open("sqlite:" + file + "?synchronous=full")), {"s", "g"}).version == 2);
  sqlite3* raw = nullptr;
  sqlite3_open(file.c_str(), &raw);
  sqlite3_exec(raw, "UPDATE troupe_schema SET version = 2", nullptr, nullptr, nullptr);
  sqlite3_close(raw);
  CHECK(open(file).error().code == code::failed_precondition);
}

TEST_CASE("nothing is said to be saved in a file that was deleted") {
  const scratch_folder here;
  const auto it = sure(open((here.path() / "a.db").string()));
  std::filesystem::remove(here.path() / "a.db");
  CHECK(!begin(*it, &store::save, {"s", "ann", 1}).get());
}

TEST_CASE("the log beside a file shrinks again after a peak") {
  const scratch_folder here;
  const auto it = sure(open((here.path() / "a.db").string()));
  save(*it, {.service = "s", .key = "peak", .version = 1, .bytes = std::string(80u << 20, 'x')});
  for (std::uint64_t version = 1; version <= 3; ++version) save(*it, {"s", "ann", version});
  CHECK(std::filesystem::file_size(here.path() / "a.db-wal") <= 64u << 20);
}

TEST_CASE("what is no store is refused, and no password is repeated") {
  const scratch_folder here;
  CHECK(open(here.write("notes", std::string(200, 'x')).string())
            .error()
            .message.ends_with("file is not a database"));
  CHECK(!open((here.path() / "no" / "folder.db").string()));
  for (const auto* place :
       {"", ":memory:", "mysql://ann:secret@db", "host=db password=secret", "a.db?fast",
        "postgresql://ann:secret@[::1", "postgresql://ann:secret@127.0.0.1:1/bank",
        "postgresql://ann:secret%zz@127.0.0.1:1/bank", "postgresql://ann:x@secret@127.0.0.1:1/bank",
        "postgresql://127.0.0.1:secret/x@127.0.0.1:1/bank",
        "postgresql://127.0.0.1:1/bank?password=a&secret=b", "postgresql://[::1/bank?password=secret"})
    CHECK(open(place).error().message.find("secret") == std::string::npos);
  CHECK(open("postgresql://ann:secret@127.0.0.1:1/bank").error().message.find("refused") !=
        std::string::npos);
  CHECK(open("postgresql://ann:%zz@127.0.0.1:1/bank").error().message.find("malformed") != std::string::npos);
}

TEST_CASE("PostgreSQL keeps the contract of a store, through a crash and a failover") {
  if (!has_postgres()) return;
  const postgres_fixture primary;
  CHECK(open(primary.uri(), if_missing::fail).error().code == code::not_found);
  check_contract(primary.uri());

  const postgres_fixture standby(&primary);
  primary.execute("ALTER SYSTEM SET synchronous_standby_names = '*'");
  const auto it = sure(open(standby.uri() + "," + primary.host()));
  CHECK(save(*it, {"s", "ann", 1}) == save_result::ok);
  primary.crash();
  primary.start();
  standby.crash();  // else it looks for its primary in 5 s
  standby.start();
  CHECK(save(*it, {"s", "ann", 2}) == save_result::ok);
  primary.crash();
  CHECK(begin(*it, &store::save, {"s", "ann", 3}).get().error().code == code::unavailable);
  standby.promote();
  CHECK(load(*it, {"s", "ann"}).version == 2);
  CHECK(save(*it, {"s", "ann", 3}) == save_result::ok);

  standby.execute("UPDATE troupe_schema SET version = 2");
  CHECK(open(standby.uri()).error().code == code::failed_precondition);
}
