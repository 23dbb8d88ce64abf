// Tests that the decoded state, which the turns of an actor edit in place, always agrees with the store.
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "journal.troupe.hpp"
#include "manager_fixture.hpp"

namespace state_test {

using namespace troupe;
using namespace troupe::test;
using namespace journals;
using Journal = Diary::State;
using LaterJournal = LaterDiary::State;

constexpr std::uint16_t map_slot = 8, log_slot = 9;

/// An actor that appends the payload of each reminder to its state.
template <class Version>
class journal_actor final : public client<Version>::Service {
 public:
  task<> on_reminder(context&, const reminder& fired) override {
    co_return this->state_.edit()->entries.push_back({.name = fired.payload});
  }
};

std::string names_in(const Journal& journal) {
  std::string text;
  for (const auto& entry : journal.entries) text += entry.name + ",";
  return text;
}

task<> add(activation& actor, std::string name) {
  state<Journal>(actor).edit()->entries.push_back({.name = name});
  co_return;
}

struct journal_fixture : manager_fixture {
  journal_fixture() {
    service = "test.Diary";
    interface_id = DiaryService::descriptor().id;
    deploy<Diary>();
  }

  /// Restarts the node with another version of the state.
  template <class Version>
  void deploy() {
    actors = actor_class::of<journal_actor<Version>>();
    restart();
  }

  void run_ok(const work& turn_work) { CHECK(run(turn_work) == ""); }
  void append(const std::string& name) {
    run_ok([&](activation& actor) { return add(actor, name); });
  }
  /// Returns the names in the state, or "(none)" if the state does not exist. Checks that a turn and a
  /// snapshot agree.
  std::string names() {
    std::string text;
    run_ok([&](activation& actor) {
      state<Journal> journal(actor);
      const auto snapshot = journal.snapshot();
      CHECK(*snapshot == journal.copy());
      CHECK(snapshot.exists() == journal.exists());
      text = (journal.exists() ? "" : "(none)") + names_in(journal);
      return do_nothing();
    });
    return text;
  }
  /// Checks the names in memory, and then those in the store.
  void check_names(const std::string& expected) {
    CHECK(names() == expected);
    restart();
    CHECK(names() == expected);
  }
};

TEST_CASE("appending to a list in the state keeps the earlier elements") {
  journal_fixture world;
  CHECK(world.names() == "(none)");
  for (const auto* const name : {"a", "b", "c"}) world.append(name);
  world.check_names("a,b,c,");
}

TEST_CASE("an older version keeps the fields of a newer one in the state, its lists and its collections") {
  journal_fixture world;
  world.append("a");

  world.deploy<LaterDiary>();
  const LaterEntry weighed{.name = "b", .amount = 5, .unit = "kg"};
  world.run_ok([&](activation& actor) {
    state<LaterJournal> journal(actor);
    CHECK(journal.copy() == LaterJournal{.entries = {{.name = "a"}}, .limit = 7});
    LaterJournal& edited = journal.edit();
    edited.entries.push_back(weighed);
    edited.limit = 9;
    edited.note = "kept";
    state_map<int, LaterEntry>(actor, map_slot).put(1, weighed);
    return do_nothing();
  });

  world.deploy<Diary>();
  world.append("c");
  world.run_ok([](activation& actor) -> task<> {
    state<Journal> journal(actor);
    auto& entries = journal.edit()->entries;
    std::swap(entries.at(0), entries.at(1));  // the unknown fields move with their element
    state_map<int, Entry> map(actor, map_slot);
    Entry& entry = co_await map.edit(1);
    entry.name = "renamed";
    state_log<Entry>(actor, log_slot).append(entry);
  });
  CHECK(world.names() == "b,a,c,");

  world.deploy<LaterDiary>();
  const LaterJournal expected{.entries = {weighed, {.name = "a"}, {.name = "c"}}, .limit = 9, .note = "kept"};
  const LaterEntry renamed{.name = "renamed", .amount = 5, .unit = "kg"};
  world.run_ok([&](activation& actor) -> task<> {
    state<LaterJournal> journal(actor);
    CHECK(journal.copy() == expected);
    state_map<int, LaterEntry> map(actor, map_slot);
    state_log<LaterEntry> log(actor, log_slot);
    const auto found = co_await map.get(1);
    const auto logged = co_await log.read(1, 1);
    CHECK(found.copy() == renamed);
    CHECK(logged.at(0).value == renamed);
  });
}

TEST_CASE("clear also deletes the fields of a newer version") {
  journal_fixture world;
  world.deploy<LaterDiary>();
  world.run_ok(
      [](activation& actor) { return state<LaterJournal>(actor).edit()->note = "old", do_nothing(); });
  world.deploy<Diary>();
  world.run_ok([](activation& actor) { return state<Journal>(actor).clear(), add(actor, "a"); });
  world.deploy<LaterDiary>();
  world.run_ok([](activation& actor) {
    CHECK(state<LaterJournal>(actor).copy() == LaterJournal{.entries = {{.name = "a"}}});
    return do_nothing();
  });
}

TEST_CASE("the edits of a failed turn vanish") {
  journal_fixture world;
  std::string expected = "(none)";
  SUBCASE("the actor has no state") {}
  SUBCASE("the actor has a state") { world.append("a"), expected = "a,"; }

  CHECK(world.run([](activation& actor) -> task<> {
    co_await add(actor, "thrown");
    throw std::runtime_error("no");
  }) == "no");
  CHECK(world.names() == expected);

  CHECK(world.run([](activation& actor) -> task<> {
    state<Journal>(actor).clear();
    throw std::runtime_error("no");
  }) == "no");
  CHECK(world.names() == expected);

  CHECK(world.run([](activation& actor) { return add(actor, std::string(17 << 20, 'x')); })
            .ends_with("items of a state_map or state_log"));
  CHECK(world.names() == expected);

  CHECK(world
            .run([](activation& actor) {
              return actor.begin_call(nullptr, /*is_read_only=*/true), add(actor, "read");
            })
            .starts_with("a readOnly method"));
  world.check_names(expected);
}

TEST_CASE("a reference to the state stays valid across a commit, and a failure drops only the later edits") {
  journal_fixture world;
  bool fails = false;
  SUBCASE("the turn succeeds") {}
  SUBCASE("the turn fails") { fails = true; }
  const auto failure = world.run([&](activation& actor) -> task<> {
    state<Journal> journal(actor);
    auto& entries = journal.edit()->entries;
    entries.push_back({.name = "early"});
    co_await journal.commit();
    entries.push_back({.name = "late"});
    CHECK(names_in(journal) == "early,late,");
    if (fails) throw std::runtime_error("no");
  });
  CHECK(failure.empty() == !fails);
  world.append("next");
  world.check_names(fails ? "early,next," : "early,late,next,");
}

TEST_CASE("a write after clear is committed, also through an earlier reference") {
  journal_fixture world;
  world.append("a");
  world.run_ok([](activation& actor) {
    state<Journal> journal(actor);
    Journal& edited = journal.edit();
    edited = {};
    journal.clear();
    edited.entries.push_back({.name = "b"});
    CHECK(fmt::format("{}", edited) == fmt::format("{}", journal.copy()));
    CHECK(from_message<Journal>(to_message(edited)) == journal.copy());
    return do_nothing();
  });
  world.check_names("b,");
}

TEST_CASE("no copy of the state outlives clear, delete_actor or an expiry") {
  journal_fixture world;
  world.append("a");
  CHECK(world.names() == "a,");  // both copies are now in memory
  SUBCASE("clear") {
    world.run_ok([](activation& actor) {
      state<Journal> journal(actor);
      journal.clear();
      CHECK((!journal.exists() && journal->entries.empty()));
      return do_nothing();
    });
  }
  SUBCASE("delete_actor") {
    world.run_ok([](activation& actor) { return actor.delete_actor(), add(actor, "deleted"); });
  }
  SUBCASE("expiry") {
    world.run_ok([](activation& actor) { return actor.set_expiry(1s), do_nothing(); });
    world.advance(3s);
  }
  CHECK(world.names() == "(none)");
  world.append("b");
  world.check_names("b,");
}

TEST_CASE("a snapshot is affected neither by a running turn nor by later ones") {
  journal_fixture world;
  world.append("a");
  std::optional<state_snapshot<Journal>> kept;
  world.run_ok([&](activation& actor) -> task<> {
    co_await add(actor, "b");
    state<Journal> journal(actor);
    kept = journal.snapshot();
    co_await add(actor, "c");
    CHECK(names_in(journal) == "a,b,c,");
    const auto second = journal.snapshot();
    CHECK(&*second == &**kept);  // each version is decoded once
  });
  CHECK(world.names() == "a,b,c,");
  world.restart();
  CHECK(names_in(*kept.value()) == "a,");
}

TEST_CASE("the payload of a reminder survives a restart") {
  journal_fixture world;
  const std::string payload("a\0\xff", 3);
  world.run_ok([&](activation& actor) {
    return actor.set_reminder("add", schedule{.delay = 10s}, payload), do_nothing();
  });
  world.restart();
  world.advance(15s);
  world.check_names(payload + ",");
}

}  // namespace state_test
