// Tests `state_map` and `state_log` in virtual time, with commits in flight.
#include <map>
#include <type_traits>

#include <doctest/doctest.h>

#include "api/background_tasks.hpp"
#include "manager_fixture.hpp"

namespace collections_test {

using namespace troupe;
using namespace troupe::test;
using value = cells::Item;
using number_map = state_map<std::int64_t, value>;
using model_map = std::map<std::int64_t, std::string>;

/// True if `Handle` gives a reference to a `T`, but none of the typical ways to get a copy compiles.
template <class Handle, class T>
constexpr bool prevents_copies =
    std::is_convertible_v<Handle, const T&> && !std::is_convertible_v<Handle, T> && !requires(Handle handle) {
  *handle;
};

static_assert(prevents_copies<state<value>&, value>);
static_assert(prevents_copies<state_ref<value>, value>);
static_assert(prevents_copies<state_ref<const value>&, value>);
static_assert(!std::is_convertible_v<state_ref<const value>, const value&>);  // it would dangle
static_assert(!std::is_convertible_v<state<value>&, value&> &&
              !std::is_convertible_v<state_ref<const value>, value&>);
static_assert(!std::is_copy_constructible_v<state<value>> && !std::is_copy_constructible_v<number_map>);
static_assert(std::is_const_v<decltype(number_map::item::value)> &&
              std::is_const_v<decltype(state_log<value>::item::value)>);

constexpr std::uint16_t map_slot = 0, log_slot = 1;

number_map map_of(activation& actor) { return {actor, map_slot}; }
state_log<value> log_of(activation& actor, log_retention retention = {}) {
  return {actor, log_slot, retention};
}

using item_list = std::vector<std::pair<std::int64_t, std::string>>;

/// Returns a range with bounds between `-reach` and `reach`, each of which may be absent.
number_map::range random_range(random_source& random, std::uint32_t reach) {
  const auto bound = [&] {
    return random.below(2) == 0 ? std::optional(std::int64_t{random.below(2 * reach)} - reach) : std::nullopt;
  };
  return {bound(), bound(), bound(), random.below(2) == 0};
}

item_list items_in(const model_map& model, const number_map::range& range) {
  item_list items;
  for (const auto& [key, note] : model)
    if ((!range.first || key >= *range.first) && (!range.end || key < *range.end) &&
        (!range.after || (range.is_descending ? key < *range.after : key > *range.after)))
      items.emplace_back(key, note);
  if (range.is_descending) std::ranges::reverse(items);
  return items;
}

/// Reads `model` only after `map`, because other turns may change it meanwhile.
task<> check_list(const number_map& map, const model_map& model, number_map::range range,
                  std::uint32_t limit) {
  const auto page = co_await map.list(limit, range);
  item_list expected = items_in(model, range), found;
  expected.resize(std::min<std::size_t>(expected.size(), limit));
  for (const auto& item : page) found.emplace_back(item.key, item.value.note);
  CHECK(found == expected);
}

/// Checks `count`, `scan` and `list`. They must see the running turn, although `map` is const.
task<> check_reads(const number_map& map, const model_map& model, random_source& random,
                   std::uint32_t reach) {
  const auto counted = random_range(random, reach), scanned = random_range(random, reach);
  const auto count = co_await map.count(counted);
  CHECK(count == items_in(model, counted).size());
  item_list found;
  auto cursor = map.scan(scanned);
  while (const auto item = co_await cursor.next()) found.emplace_back(item->key, item->value.note);
  CHECK(found == items_in(model, scanned));
  const auto limit = random.below(reach);
  co_await check_list(map, model, random_range(random, reach), limit);
}

task<> change_randomly(number_map& map, model_map& model, random_source& random, std::uint32_t reach) {
  const auto key = std::int64_t{random.below(2 * reach)} - reach;
  // Some values are large enough to fill a page or to leave the cache.
  const auto note =
      std::to_string(random.below(1000)) + std::string(random.below(20) == 0 ? 300'000 : 0, 'x');
  const auto choice = random.below(20);
  if (choice < 8) {
    map.put(key, {.note = model[key] = note});
  } else if (choice < 11) {
    value& edited = co_await map.edit(key);
    CHECK(edited.note == model[key]);
    edited.note = model[key] = note;
  } else if (choice < 13) {
    map.erase(key), model.erase(key);
  } else if (choice == 13) {
    map.erase(key, key + 9), model.erase(model.lower_bound(key), model.lower_bound(key + 9));
  } else if (choice < 17) {
    const auto found = co_await map.get(key);
    CHECK(static_cast<bool>(found) == model.contains(key));
    if (found) CHECK(found->note == model[key]);
  } else {
    co_await check_reads(map, model, random, reach);
  }
}

/// Awaiting this makes the rest of the current task count as the handler of `owner`.
struct become_handler : std::suspend_always {
  bool await_suspend(std::coroutine_handle<task<>::promise_type> frame) const {
    frame.promise().environment() = {detail::handler_scope::current = owner};
    return false;
  }

  const context* owner;
};

/// Reads as an interleaved handler. It lists one item, because turns can run between the pages of a longer
/// list.
task<> check_outside_turn(virtual_actors::activation_ptr actor, const model_map& model,
                          random_source& random) {
  background_state background;
  const auto ctx = actor->storage().runtime().make_context(background);
  detail::context_access::set_activation(*ctx, actor.get(), true);
  co_await become_handler{{}, ctx.get()};
  const auto map = map_of(*actor);
  try {
    for (int i = 0; i < 3; ++i) co_await check_list(map, model, random_range(random, 30), 1);
  } catch (const application_error&) {  // the actor was deactivated
  }
}

TEST_CASE("a state_map behaves like std::map across clears, rollbacks, pending commits and deactivations") {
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
      for (auto steps = random.below(4); steps > 0; --steps)
        co_await change_randomly(map, changed, random, 30);
      if (random.below(20) == 0) {
        map.clear(), changed.clear();
        co_await change_randomly(map, changed, random, 30);
      }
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

/// Scans a random range, and meanwhile changes, erases and commits the items around the cursor.
task<> change_during_scan(activation& actor, model_map& model, random_source& random, std::uint32_t reach) {
  auto map = map_of(actor);
  const auto range = random_range(random, reach);
  auto cursor = map.scan(range);
  const auto initial = items_in(model, range);
  for (const auto& expected : initial) {
    if (!model.contains(expected.first)) continue;
    const auto item = co_await cursor.next();
    REQUIRE((item && item->key == expected.first && item->value.note == model.at(item->key)));
    const auto key = item->key + random.below(21) - 10;
    if (!model.contains(key)) continue;
    const auto choice = random.below(200);
    if (choice == 0) co_await actor.commit();
    if (choice == 1) map.erase(key, key + 3), model.erase(model.find(key), model.lower_bound(key + 3));
    if (choice == 2) map.put(item->key, {.note = model[item->key] += "p"});
    if (choice != 3) continue;
    value& edited = co_await map.edit(key);
    edited.note = model[key] += "e";
  }
  const auto surplus = co_await cursor.next();
  CHECK(!surplus);
}

TEST_CASE("a state_map with thousands of items behaves like std::map, also if it changes during a scan") {
  constexpr std::int32_t reach = 2000, turn_count = 20;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    INFO("seed ", seed);
    manager_fixture world;
    random_source random(seed);
    model_map model;
    const auto random_turn = [&](activation& actor) -> task<> {
      auto map = map_of(actor);
      if (model.empty())
        for (auto key = -reach; key < reach; ++key) map.put(key, {.note = model[key] = std::to_string(key)});
      co_await check_reads(map, model, random, reach);  // while the previous turn commits
      co_await change_during_scan(actor, model, random, reach);
      for (int step = 0; step < 10; ++step) co_await change_randomly(map, model, random, reach);
    };
    int succeeded = 0;
    for (int i = 0; i < turn_count; ++i)
      world.call(world.owner(), 1, random_turn, [&](const auto& outcome) {
        succeeded += outcome_as<virtual_actors::done>(outcome) != nullptr;
      });
    world.advance(10s);
    CHECK(succeeded == turn_count);
    world.restart();
    CHECK(world.run([&](activation& actor) -> task<> {
      const auto map = map_of(actor);
      co_await check_list(map, model, number_map::range(), 2 * reach);
    }) == "");
  }
}

TEST_CASE("a scan never visits the items that its own loop adds, whatever the size of the collection") {
  for (const int size : {3, 3000}) {
    manager_fixture world;
    CHECK(world
              .run([&](activation& actor) -> task<> {
                auto map = map_of(actor);
                for (int key = 0; key < size; ++key) map.put(key, {});
                auto cursor = map.scan();
                while (const auto item = co_await cursor.next()) map.put(item->key + size, item->value);
              })
              .find("has put a key ahead of a scan") != std::string::npos);
    CHECK(world.run([&](activation& actor) -> task<> {
      auto log = log_of(actor);
      for (int i = 0; i < size; ++i) log.append({});
      auto cursor = log.scan();
      while (const auto item = co_await cursor.next()) log.append(item->value);
      CHECK(log.end() == 2 * size + 1);
    }) == "");
  }
}

TEST_CASE("a reference to an edited item can still be read after the item is erased") {
  manager_fixture world;
  CHECK(world.run([](activation& actor) -> task<> {
    auto map = map_of(actor);
    map.put(1, {.value = 5});
    value& taken = co_await map.edit(1);
    map.erase(1);
    const auto count = co_await map.count();
    CHECK((count == 0 && taken.value == 5));
  }) == "");
}

TEST_CASE("the result of edit stays valid until its turn ends or its item is erased") {
  manager_fixture world;
  std::optional<state_ref<value>> item;
  std::optional<state_ref<cell::State>> whole;
  CHECK(world.run([&](activation& actor) -> task<> {
    auto map = map_of(actor);
    whole.emplace(state<cell::State>(actor).edit());
    item.emplace(co_await map.edit(1));
    map.put(1, {.value = 5});
    const auto earlier = co_await map.get(1);
    co_await actor.commit();
    const auto again = co_await map.edit(1);
    ++(*item)->value, ++again->value;
    CHECK(earlier->value == 5);
    const auto erased = co_await map.edit(2);
    map.erase(2);
    CHECK_THROWS_AS(erased->value = 1, std::logic_error);
  }) == "");
  CHECK(world.run([&](activation& actor) -> task<> {
    const auto map = map_of(actor);
    co_await increment(actor);
    CHECK_THROWS_AS((*item)->value = 1, std::logic_error);
    CHECK_THROWS_AS((*whole)->value = 1, std::logic_error);
    const auto kept = co_await map.get(1);
    const auto missing = co_await map.get(2);
    CHECK(kept->value == 7);
    CHECK_THROWS_AS(missing.copy(), bad_result_access);
  }) == "");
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

TEST_CASE("clear ends a running scan, and the items and then the row leave the store despite a restart") {
  manager_fixture world;
  world.run([](activation& actor) {
    for (int key = 0; key < 10'000; ++key) map_of(actor).put(key, {});
    return do_nothing();
  });
  const auto clear_during_scan = [](activation& actor) -> task<> {
    auto map = map_of(actor);
    int visited = 0;
    auto cursor = map.scan();
    while (const auto item = co_await cursor.next()) ++visited, map.clear();
    CHECK(visited == 1);
  };
  CHECK(world.run(clear_during_scan) == "");
  world.restart();
  world.store->read({.range = {world.service, "1", "v", "w"}},
                    [](const auto& page) { CHECK(page->entries.empty()); });
  world.advance(12min);
  world.store->load({world.service, "1"}, [](const auto& row) { CHECK(row->version == 0); });
}

TEST_CASE("list fails above 64 MiB, and a scan of the same items does not") {
  manager_fixture world;
  for (int key = 0; key < 9; ++key)
    world.run([&](activation& actor) {
      return map_of(actor).put(key, {.note = std::string(7'500'000, 'x')}), do_nothing();
    });
  const auto list = [&](std::uint32_t limit) {
    return world.run([&](activation& actor) -> task<> {
      const auto map = map_of(actor);
      (void)co_await map.list(limit);
    });
  };
  CHECK(list(8) == "");
  CHECK(list(9).ends_with("lower the limit, or use scan()"));
  CHECK(world.run([](activation& actor) -> task<> {
    auto cursor = map_of(actor).scan();
    while (const auto item = co_await cursor.next()) continue;
  }) == "");
}

TEST_CASE("a collection rejects a key or an item that is too large, and a read-only turn") {
  manager_fixture world;
  const auto put_text = [&](std::size_t key_bytes, std::size_t value_bytes) {
    return world.run([&](activation& actor) {
      state_map<std::string, value>(actor, map_slot)
          .put(std::string(key_bytes, 'k'), {.note = std::string(value_bytes, 'v')});
      return do_nothing();
    });
  };
  CHECK(put_text(1024, 1) == "");
  CHECK(put_text(1025, 1).ends_with("can have up to 1024 bytes"));
  CHECK(put_text(1, 17 << 20).find("cannot commit an item") != std::string::npos);
  CHECK(world
            .run([](activation& actor) {
              return actor.begin_call(nullptr, /*is_read_only=*/true), map_of(actor).erase(1), do_nothing();
            })
            .starts_with("a readOnly method"));
}

/// Stores `values` in a map and in a log, and checks that the next owner reads them back.
template <class T>
void check_round_trip(const std::vector<T>& values) {
  manager_fixture world;
  CHECK(world.run([&](activation& actor) {
    state_map<std::size_t, T> map(actor, map_slot);
    state_log<T> log(actor, log_slot);
    for (std::size_t i = 0; i < values.size(); ++i) map.put(i, values[i]), log.append(values[i]);
    return do_nothing();
  }) == "");
  world.restart();
  CHECK(world.run([&](activation& actor) -> task<> {
    state_map<std::size_t, T> map(actor, map_slot);
    state_log<T> log(actor, log_slot);
    const auto logged = co_await log.read(1, 100);
    REQUIRE(logged.size() == values.size());
    for (std::size_t i = 0; i < values.size(); ++i) {
      const auto found = co_await map.get(i);
      CHECK((*found == values[i] && logged[i].value == values[i]));
    }
    const auto missing = co_await map.get(values.size());
    CHECK(!missing);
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

TEST_CASE("a scan of a state_log yields stored and new items, and fails instead of skipping dropped ones") {
  manager_fixture world;
  const auto append_and_scan = [](activation& actor) -> task<> {
    auto log = log_of(actor);
    for (int i = 0; i < 2500; ++i) log.append({.value = log.end()});
    log.drop_before(100);
    auto expected = log.first();
    auto cursor = log.scan();
    while (const auto item = co_await cursor.next())
      REQUIRE((item->position == expected++ && item->value.value == item->position));
    CHECK(expected == log.end());
  };
  CHECK(world.run(append_and_scan) == "");
  world.restart();
  CHECK(world.run(append_and_scan) == "");
  const auto scan_from = [&](std::uint64_t position, std::uint64_t dropped_before) {
    return world.run([&](activation& actor) -> task<> {
      auto cursor = log_of(actor).scan(position);
      while (const auto item = co_await cursor.next()) log_of(actor).drop_before(dropped_before);
    });
  };
  CHECK(scan_from(100, 0) == "");
  CHECK(scan_from(99, 0) == "item 99 of the log is no longer retained; the oldest is 100");
  CHECK(scan_from(0, 4000).ends_with("the oldest is 4000"));
  CHECK(world
            .run([](activation& actor) -> task<> {
              auto cursor = log_of(actor).follow(5001);
              (void)co_await cursor.next();
            })
            .ends_with("wait in a streaming or interleaved method"));
}

}  // namespace collections_test
