// Tests `state_map` and `state_log` in virtual time, with commits in flight.
#include <map>

#include <doctest/doctest.h>

#include "manager_fixture.hpp"

namespace collections_test {

using namespace troupe;
using namespace troupe::test;
using value = cells::LaterCellState;
using number_map = state_map<std::int64_t, value>;
using model_map = std::map<std::int64_t, std::string>;

number_map map_of(activation& actor) { return {state<cell::State>(actor), "numbers"}; }
state_log<value> log_of(activation& actor, log_retention retention = {}) {
  return {state<cell::State>(actor), "log", retention};
}

/// Checks one random page of `map`. `model` is read only afterwards, because other turns may change it
/// meanwhile.
task<> check_page(auto& map, const model_map& model, random_source& random) {
  const number_map::range range{.first = std::int64_t{random.below(40)} - 30,
                                .end = std::int64_t{random.below(40)} - 10,
                                .after = std::int64_t{random.below(60)} - 30,
                                .limit = 1 + random.below(12),
                                .is_descending = random.below(2) == 0};
  const auto page = co_await map.list(range);
  std::vector<std::pair<std::int64_t, std::string>> expected, found;
  for (const auto& [key, note] : model)
    if (key >= *range.first && key < *range.end &&
        (range.is_descending ? key < *range.after : key > *range.after))
      expected.emplace_back(key, note);
  if (range.is_descending) std::ranges::reverse(expected);
  expected.resize(std::min<std::size_t>(expected.size(), range.limit));
  for (const auto& item : page) found.emplace_back(item.key, item.value.note);
  CHECK(found == expected);
}

task<> change_randomly(number_map& map, model_map& model, random_source& random) {
  const auto key = std::int64_t{random.below(60)} - 30;
  // Some values are large enough to fill a page or to leave the cache.
  const auto note =
      std::to_string(random.below(1000)) + std::string(random.below(20) == 0 ? 300'000 : 0, 'x');
  const auto choice = random.below(20);
  if (choice < 8) {
    map.put(key, {.note = model[key] = note});
  } else if (choice < 11) {
    const auto found = co_await map.get(key);
    auto edited = found.value_or(value());
    CHECK(edited.note == model[key]);
    edited.note = model[key] = note;
    map.put(key, edited);
  } else if (choice < 13) {
    map.erase(key), model.erase(key);
  } else if (choice == 13) {
    map.erase(key, key + 9), model.erase(model.lower_bound(key), model.lower_bound(key + 9));
  } else if (choice < 17) {
    const auto found = co_await map.get(key);
    CHECK(found.has_value() == model.contains(key));
    if (found) CHECK(found->note == model[key]);
  } else {
    co_await check_page(map, model, random);
  }
}

task<> check_outside_turn(virtual_actors::activation_ptr actor, const model_map& model,
                          random_source& random) {
  const auto map = map_of(*actor);
  try {
    co_await check_page(map, model, random);
  } catch (const application_error&) {  // the actor was deactivated
  }
}

TEST_CASE("a state_map behaves like std::map across turns, rollbacks, pending commits and deactivations") {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    INFO("seed ", seed);
    manager_fixture world({.idle_timeout = 50ms});
    random_source random(seed);
    model_map model;
    world.owner().store_delay = 4ms;
    const auto random_turn = [&](activation& actor) -> task<> {
      auto& manager = *world.machines[0].instances[0].manager;
      manager.start_background_task(check_outside_turn(manager.table().find(1, "1"), model, random));
      auto map = map_of(actor);
      auto changed = model;
      for (auto steps = random.below(4); steps > 0; --steps) co_await change_randomly(map, changed, random);
      if (random.below(8) == 0) throw std::runtime_error("rolled back");
      model = std::move(changed);
    };
    for (int i = 0; i < 300; ++i, world.advance(random.below(15) == 0 ? 300ms : 3ms))
      world.call(world.owner(), 1, random_turn, [](const auto& outcome) {
        CHECK(outcome_as<virtual_actors::abandoned>(outcome) == nullptr);
      });
    world.advance(5s);
  }
}

TEST_CASE("deleting an actor deletes its collections, and then its row") {
  manager_fixture world;
  world.run(
      [](activation& actor) { return map_of(actor).put(1, {}), log_of(actor).append({}), do_nothing(); });
  world.run([](activation& actor) { return map_of(actor).put(2, {}), do_nothing(); }, 2);
  world.run([](activation& actor) { return actor.delete_actor(), do_nothing(); });
  world.advance(20min);
  std::vector<storage::row> rows;
  world.store->scan({.service = world.service}, [&](const auto& page) { rows = page.value(); });
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].key == "2");  // it has no state, but it has an item
  CHECK(world.owner().stats().saves <= 8);
  world.store->read({.range = {world.service, "1", "", "\xff"}},
                    [](const auto& page) { CHECK(page->entries.empty()); });
}

TEST_CASE("a collection rejects a key, a name or an item that is too large, and a read-only turn") {
  manager_fixture world;
  const auto put_text = [&](const std::string& name, std::size_t key_bytes, std::size_t value_bytes) {
    return world.run([&](activation& actor) {
      state_map<std::string, value>(state<cell::State>(actor), name)
          .put(std::string(key_bytes, 'k'), {.note = std::string(value_bytes, 'v')});
      return do_nothing();
    });
  };
  CHECK(put_text(std::string(100, 'n'), 1024, 1) == "");
  CHECK(put_text("map", 1025, 1).ends_with("can have up to 1024 bytes"));
  CHECK(put_text(std::string(101, 'n'), 1, 1).starts_with("the name of a collection"));
  CHECK(put_text("map", 1, 17 << 20).find("cannot commit an item") != std::string::npos);
  CHECK(world
            .run([](activation& actor) {
              return actor.begin_read_only_call(), map_of(actor).erase(1), do_nothing();
            })
            .starts_with("a readOnly method"));
}

/// Stores `values` in a map and in a log, and checks that the next owner reads them back.
template <class T>
void check_round_trip(const std::vector<T>& values) {
  manager_fixture world;
  CHECK(world.run([&](activation& actor) {
    state_map<std::size_t, T> map(state<cell::State>(actor), "map");
    state_log<T> log(state<cell::State>(actor), "log");
    for (std::size_t i = 0; i < values.size(); ++i) map.put(i, values[i]), log.append(values[i]);
    return do_nothing();
  }) == "");
  world.restart();
  CHECK(world.run([&](activation& actor) -> task<> {
    const state<cell::State> owner(actor);
    state_map<std::size_t, T> map(owner, "map");
    state_log<T> log(owner, "log");
    const auto logged = co_await log.read(1);
    REQUIRE(logged.size() == values.size());
    for (std::size_t i = 0; i < values.size(); ++i) {
      const auto found = co_await map.get(i);
      CHECK((found == values[i] && logged[i].value == values[i]));
    }
    const auto missing = co_await map.get(values.size());
    CHECK(!missing.has_value());
  }) == "");
}

TEST_CASE("collections hold strings, numbers and lists, and an empty or zero item exists") {
  check_round_trip<std::string>({"ann", "", std::string("a\0b", 3)});
  check_round_trip<byte_vector>({to_bytes("\xff"), {}});
  check_round_trip<std::int32_t>({-7, 0, INT32_MAX});
  check_round_trip<double>({.5, 0});
  check_round_trip<bool>({true, false});
  check_round_trip<std::vector<std::string>>({{"a", "", "c"}, {}});
}

/// Returns the number of items in the log, after checking that the store holds exactly those.
std::uint64_t log_size(manager_fixture& world) {
  std::uint64_t size = 0;
  CHECK(world.run([&](activation& actor) -> task<> {
    auto log = log_of(actor);
    size = log.end() - log.first();
    const auto items = co_await log.read(0, 10'000);
    REQUIRE(items.size() == size);
    for (std::size_t i = 0; i < items.size(); ++i) CHECK(items[i].value.value == log.first() + i);
  }) == "");
  world.store->read({.range = {world.service, "1", "v", "w"}, .limit = 10'000},
                    [&](const auto& page) { CHECK(page->entries.size() == size); });
  return size;
}

void append_items(manager_fixture& world, int count, const log_retention& retention) {
  for (int i = 0; i < count; ++i)
    world.run([&](activation& actor) {
      auto log = log_of(actor, retention);
      const auto position = log.end();
      CHECK(log.append({.value = position, .note = std::string(1000, 'x')}) == position);
      return do_nothing();
    });
}

TEST_CASE("a state_log is limited by count, by size and on request") {
  manager_fixture world;
  append_items(world, 150, {.max_items = 100});
  CHECK(log_size(world) == 100);
  world.restart();
  append_items(world, 200, {.max_bytes = 50'000});
  CHECK((log_size(world) >= 48 && log_size(world) <= 56));
  world.run([](activation& actor) { return log_of(actor).drop_before(348), do_nothing(); });
  CHECK(log_size(world) == 3);
}

TEST_CASE("a state_log drops old items after a failover, while its actor is not in memory") {
  manager_fixture world({.idle_timeout = 1s});
  for (int i = 0; i < 2; ++i, world.advance(40s)) append_items(world, 5, {.max_age = 100s});
  world.restart();
  world.advance(15s);
  CHECK(log_size(world) == 10);
  world.advance(20s);
  const auto activations = world.event_count("+1");
  world.advance(40s);
  world.store->read({.range = {world.service, "1", "v", "w"}},
                    [](const auto& page) { CHECK(page->entries.empty()); });
  CHECK(world.event_count("+1") == activations);
  append_items(world, 1, {});
  world.run([](activation& actor) {
    CHECK(log_of(actor).first() == 11);
    return do_nothing();
  });
}

}  // namespace collections_test
