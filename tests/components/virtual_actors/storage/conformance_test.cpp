// Runs the same tests against every store backend, and compares the databases with the in-memory store.
#include <algorithm>
#include <random>
#include <set>
#include <tuple>

#include "store_calls.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"
#include "virtual_actors/storage/backends.hpp"

namespace {

using namespace troupe;
using namespace troupe::test::store_calls;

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
  for (const row& saved : {row{"s", "b", 1}, row{"s", "a", 1}, row{"s", "c", 1}, row{"r", "d", 1}})
    CHECK(save(backend, saved) == save_result::ok);
  CHECK(scan_keys(backend, {}) == "dabc");
  CHECK(scan_keys(backend, {.service = "s"}) == "abc");
  CHECK(scan_keys(backend, {.service = "r"}) == "d");
}

void check_large_scans(store& backend) {
  for (const auto* key : {"a", "b", "c"})
    CHECK(save(backend, {"large", key, 1, std::string(entry_page::max_bytes / 2, 'x')}) == save_result::ok);
  for (const scan_range& range : {scan_range{.service = "large"}, scan_range{.after = {"large"}}})
    CHECK(value_or_fail(start_operation(backend, &store::scan, range).get()).size() == 2);
}

void check_versions(store& backend) {
  for (const auto& key : {std::string(), std::string("\0\xff'", 3), std::string(1024, 'k')}) {
    CHECK(load(backend, {"s", key}).version == 0);
    CHECK(save(backend, {"s", key, 1}) == save_result::ok);
    CHECK(save(backend, {"s", key, 1}) == save_result::conflict);
    CHECK(save(backend, {"s", key, 3}) == save_result::conflict);
    const auto bytes = key + std::string(2 << 20, '\0');
    CHECK(save(backend, {"s", key, 2, bytes}) == save_result::ok);
    CHECK((load(backend, {"s", key, 1}).bytes == bytes));
    CHECK(load(backend, {"s", key, 2}).bytes.empty());
    CHECK(load(backend, {"r", key}).version == 0);
  }
}

void check_deletion(store& backend) {
  CHECK(save(backend, {"d", "", 8}, 7) == save_result::conflict);
  CHECK(save(backend, {"d", "", 0}, 0) == save_result::ok);
  CHECK(save(backend, {"d", "", 1ull << 60}, 0) == save_result::ok);
  CHECK(value_or_fail(start_operation(backend, &store::scan, {.service = "d"}).get()).size() == 1);
  CHECK(save(backend, {"d", "", 0}, 0) == save_result::conflict);
  CHECK(save(backend, {"d", "", 0}, 7) == save_result::conflict);
  CHECK(save(backend, {"d", "", 0}, 1ull << 60) == save_result::ok);
  CHECK(load(backend, {"d", ""}).version == 0);
  CHECK(save(backend, {"d", "", 1ull << 61}, 1ull << 60) == save_result::conflict);
}

void check_races(store& first, store& second) {
  for (std::uint64_t version = 1; version <= 3; ++version) {
    std::vector<std::future<result<save_result>>> saves;
    for (int i = 0; i < 400; ++i)
      saves.push_back(
          start_operation(i % 2 == 0 ? first : second, &store::save,
                          {{"race", std::to_string(i / 4), version, std::to_string(i)}, version - 1}));
    int winners = 0;
    for (std::size_t i = 0; i < saves.size(); ++i) {
      if (value_or_fail(saves[i].get()) == save_result::conflict) continue;
      ++winners;
      CHECK(load(first, {"race", std::to_string(i / 4)}).bytes == std::to_string(i));
    }
    CHECK(winners == 100);
  }
}

save_result apply_update(store& backend, const row_update& update) {
  return value_or_fail(start_operation(backend, &store::save, update).get());
}

void check_entries(store& backend) {
  const entry_range all{"e", "k", "", "z"};
  const std::vector<entry> entries{{"e", "k", "a", 0, 30}, {"e", "k", "b", 2, 10},
                                   {"e", "k", "c", 1, 10}, {"e", "k", "d"},
                                   {"e", "j", "e", 0, 10}, {"e/inbox", "k", "f", 0, 1}};
  CHECK(apply_update(backend, {{"e", "k", 1}, 0, {all}, entries}) == save_result::ok);
  CHECK(apply_update(backend, {{"e", "k", 3}, 2, {all}, {{"e", "k", "x"}}}) == save_result::conflict);
  CHECK(names_of(read_page(backend, {all})) == "abcd");
  CHECK(names_of(read_page(backend, {{"e", "k", "b", "d"}, entry_order::by_name_descending})) == "cb");
  CHECK(names_of(read_page(backend, {{"e", "k", "c"}, entry_order::by_due, 10})) == "ca");
  CHECK(names_of(scan_due(backend, {"e", 30, "101"})) == "eba");
  CHECK(names_of(scan_due(backend, {"e", 29, "111", entries[1]})) == "c");
  CHECK(read_page(backend, {.range = all, .limit = 4}).is_full);
  CHECK(read_page(backend, {{"e", "k"}}).version == 1);

  // An update that leaves its row absent still changes entries.
  CHECK(apply_update(backend, {{"e", "j"}, 0, {{"e", "j", "e", "f"}}, {{"e", "j", "g"}}}) == save_result::ok);
  CHECK(names_of(read_page(backend, {{"e", "j", "", "z"}})) == "g");
  CHECK(scan_keys(backend, {.service = "e"}) == "k");
}

void check_counts(store& backend) {
  row_update update{.new_row = {"c", "k", 1}, .entries = {{"c", "other", "2000"}}};
  // The values exceed the size of a page, which must not limit a count.
  for (int name = 1000; name < 4000; ++name)
    update.entries.push_back({"c", "k", std::to_string(name), 0, 0, std::string(500, 'x')});
  REQUIRE(apply_update(backend, update) == save_result::ok);
  const auto count = [&](const char* first, const char* end, std::uint32_t limit) {
    const auto page = read_page(backend, {{"c", "k", first, end}, entry_order::count_by_name, 0, limit});
    CHECK(page.version == 1);
    return std::to_string(page.count) + " to " + names_of(page) + (page.is_full ? ", full" : "");
  };
  CHECK(count("", "z", 5000) == "3000 to 3999");
  CHECK(count("", "z", 2500) == "2500 to 3499, full");
  CHECK(count("2000", "2010", 11) == "10 to 2009");
  CHECK(count("2000", "2010", 10) == "10 to 2009, full");
  CHECK(count("4", "z", 10) == "0 to ");
  CHECK(count("3", "2", 10) == "0 to ");
}

void check_service_deletion(store& backend, database& connection) {
  for (const auto* const service : {"x", "xy"})
    REQUIRE(apply_update(backend, {.new_row = {service, "k", 1}, .entries = {{service, "k", "a"}}}) ==
            save_result::ok);
  REQUIRE(connection.delete_service("x"));
  const auto contents = [&](const char* service) {
    return scan_keys(backend, {.service = service}) + names_of(read_page(backend, {{service, "k", "", "z"}}));
  };
  CHECK(contents("x") == "");
  CHECK(contents("xy") == "ka");
}

void check_longest_entry(store& backend) {
  std::mt19937 generator(1);
  const auto incompressible = [&](std::size_t size, unsigned first, unsigned count) {
    std::string text;
    while (text.size() < size) text += static_cast<char>(first + generator() % count);
    return text;
  };
  const entry longest{incompressible(128, 'a', 26) + "/inbox", incompressible(1024, 0, 256),
                      incompressible(1200, 0, 256), 0, entry::max_due};
  CHECK(apply_update(backend, {.new_row = {"long", "", 1}, .entries = {longest}}) == save_result::ok);
  CHECK((names_of(scan_due(backend, {.service = longest.service, .shards = "1"})) == longest.name));
}

/// Senders insert into an inbox while its receiver deletes what it has read. Each message must arrive once.
void check_concurrent_inbox(store& senders, store& receiver) {
  constexpr std::size_t message_count = 500;
  std::vector<std::future<result<save_result>>> sends;
  std::multiset<std::string> received;
  for (std::uint64_t version = 1; received.size() < message_count; ++version) {
    for (int i = 0; i < 25 && sends.size() < message_count; ++i) {
      const auto name = std::to_string(sends.size());
      sends.push_back(start_operation(
          senders, &store::save, {.new_row = {"from", name, 1}, .entries = {{"to/inbox", "", name, 0, 1}}}));
    }
    row_update turn{{"to", "", version}, version - 1};
    for (const auto& message : read_page(receiver, {{"to/inbox"}, entry_order::by_due}).entries) {
      received.insert(message.name);
      turn.deletions.push_back({"to/inbox", "", message.name, message.name + '\0'});
    }
    REQUIRE(apply_update(receiver, turn) == save_result::ok);
  }
  for (auto& send : sends) CHECK(value_or_fail(send.get()) == save_result::ok);
  CHECK(std::set(received.begin(), received.end()).size() == received.size());
}

auto fields_of(const entry& value) {
  return std::tie(value.service, value.key, value.name, value.shard, value.due, value.bytes);
}

bool is_same_page(const entry_page& left, const entry_page& right) {
  return left.is_full == right.is_full && left.version == right.version && left.count == right.count &&
         std::ranges::equal(left.entries, right.entries, {}, fields_of, fields_of);
}

/// Sends the same random requests to a store and to the in-memory store, several at a time so that they form
/// batches.
class model_comparison {
 public:
  explicit model_comparison(store& backend) : backend_(backend) {}

  void run_round() {
    // Each update has its own row and its own entries, so their order does not matter.
    std::vector<std::pair<std::future<result<save_result>>, save_result>> saves;
    for (const auto& key : keys_) {
      const auto update = random_update(key);
      saves.emplace_back(start_operation(backend_, &store::save, update), apply_update(*model_, update));
    }
    for (auto& [actual, expected] : saves) REQUIRE(value_or_fail(actual.get()) == expected);
    std::vector<std::pair<std::future<result<entry_page>>, entry_page>> pages;
    for (int i = 0; i < 8; ++i) {
      const entry_query query{{random_service(), keys_[below(4)], random_name(), random_name()},
                              static_cast<entry_order>(below(4)),
                              below(4),
                              1 + below(30)};
      pages.emplace_back(start_operation(backend_, &store::read, query), read_page(*model_, query));
      due_query due{random_service(), below(6), "", random_entry(keys_[below(4)]), 1 + below(40), i % 2 == 0};
      for (auto count = below(8); count > 0; --count) due.shards += below(4) == 0 ? '0' : '1';
      pages.emplace_back(start_operation(backend_, &store::scan_due, due), scan_due(*model_, due));
    }
    for (auto& [actual, expected] : pages) REQUIRE(is_same_page(value_or_fail(actual.get()), expected));
  }

  /// Checks that a scan of all entries returns exactly those of the model.
  void check_all_entries(database& connection) {
    entry_page expected, actual;
    for (const auto* service : {"m", "m/inbox"})
      for (const auto& key : keys_)
        for (entry_query query{.range = {service, key, "", "\xff\xff\xff\xff"}, .limit = 1};;) {
          const auto page = read_page(*model_, query);
          if (page.entries.empty()) break;
          query.range.first = expected.entries.emplace_back(page.entries.front()).name + '\0';
        }
    for (entry after;;) {
      const auto page = value_or_fail(connection.scan_entries(after, 7));
      for (const auto& found : page.entries)
        if (found.service.starts_with('m')) actual.entries.push_back(found);
      if (!page.is_full) break;
      after = page.entries.back();
    }
    CHECK(is_same_page(actual, expected));
  }

 private:
  std::uint32_t below(std::uint32_t end) { return static_cast<std::uint32_t>(generator_() % end); }
  std::string random_service() { return below(2) == 0 ? "m" : "m/inbox"; }

  std::string random_name() {
    std::string name;
    for (auto size = 1 + below(3); size > 0; --size) name += "\0a\x80\xff"[below(4)];
    return name;
  }

  entry random_entry(const std::string& key) {
    // Some values are large enough to end a page early.
    const std::size_t size = below(25) == 0 ? entry_page::max_bytes >> (1 + below(5)) : below(4);
    return {random_service(), key, random_name(), below(6), below(5), std::string(size, "xy"[below(2)])};
  }

  row_update random_update(const std::string& key) {
    const auto stored = load(*model_, {"m", key}).version;
    row_update update{{"m", key, below(5) == 0 ? 0 : last_version_ += 2},
                      below(5) == 0 ? stored + 1 : stored};
    if (below(4) == 0) return update;
    const auto name = random_name();
    update.deletions.push_back({random_service(), key, name, below(4) == 0 ? random_name() : name + '\0'});
    for (std::set<std::string> names; below(8) != 0;)
      if (auto next = random_entry(key); names.insert(next.name).second) update.entries.push_back(next);
    return update;
  }

  store& backend_;
  const std::shared_ptr<store> model_ = value_or_fail(open("memory"));
  const std::vector<std::string> keys_{"", std::string(1, '\0'), "k", "\xff"};
  std::mt19937 generator_{1};
  std::uint64_t last_version_ = 0;
};

/// Opens the store from two threads at once, which also tests for races in the creation of its tables.
void check_conformance(const std::string& location) {
  auto opening = std::async(std::launch::async, [&] { return open(location); });
  const auto first = value_or_fail(open(location)), second = value_or_fail(opening.get());
  auto& other = location == "memory" ? *first : *second;
  check_scans(*first);
  check_large_scans(*first);
  check_versions(*first);
  check_deletion(*first);
  check_races(*first, other);
  check_entries(*first);
  check_counts(*first);
  check_longest_entry(*first);
  check_concurrent_inbox(*first, other);
  if (location == "memory") return;
  model_comparison comparison(*first);
  for (int round = 0; round < 100; ++round) {
    CAPTURE(round);
    comparison.run_round();
  }
  const auto connection = value_or_fail(connect_database({location}, if_missing::fail));
  comparison.check_all_entries(*connection);
  check_service_deletion(*first, *connection);
}

}  // namespace

TEST_CASE("the in-memory store conforms to the store interface") { check_conformance("memory"); }

TEST_CASE("SQLite conforms to the store interface") {
  const scratch_directory directory;
  check_conformance(directory.path() / "a.db");
}

TEST_CASE("PostgreSQL conforms to the store interface" * doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  check_conformance(test::postgres_fixture().uri());
}
