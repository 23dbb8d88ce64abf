// The life of one virtual actor, in virtual time.
#include <algorithm>
#include <set>

#include <doctest/doctest.h>

#include "world_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::test;
using virtual_actors::activation;

/// What hooks were run, and which of them throw.
struct diary {
  std::vector<std::string> lines;
  std::set<std::string> failing;
  bool reminds_itself = false;
  bool saves_at_its_end = false;
};

class watched_cell final : public cell {
 public:
  watched_cell(const actor_key& key, state<State> kept, diary* notes)
      : cell(key, kept, ""), key_(key.text), notes_(*notes) {}

  task<> on_activate() override {
    if (notes_.reminds_itself) set_reminder("regular", {1min, 1min});
    co_return note("+" + key_);
  }
  task<> on_deactivate() override {
    note("-" + key_);
    if (notes_.saves_at_its_end) co_await write(value() + 100);
  }
  task<> on_timer(const std::string& name) override { co_return note(name); }
  task<> on_reminder(const std::string& name) override { co_return note(name); }

 private:
  void note(const std::string& what) {
    notes_.lines.push_back(what);
    if (notes_.failing.contains(what)) throw std::runtime_error(what + " fails");
  }

  std::string key_;
  diary& notes_;
};

task<> nothing() { co_return; }
task<> increment(activation& actor) { return cell_of(actor).write(cell_of(actor).value() + 1); }

task<> dawdle(world_fixture& in, duration time) {
  co_await ask<bool>([&](auto over) { in.after(time, [over] { over(true); }); });
}

struct manager_fixture : diary, world_fixture {
  explicit manager_fixture(sharding::options settings = {}, std::size_t count = 1)
      : world_fixture(count, settings, actor_class::of<watched_cell>(static_cast<diary*>(this))) {
    start_all();
  }

  machine& owner(std::uint32_t key = 1) { return *owners_of(key).at(0); }
  /// Why it was not done; empty: it was.
  std::string run(const work& what, std::uint32_t key = 1, machine* at = nullptr) {
    std::optional<outcome> ended;
    call(at != nullptr ? *at : owner(key), key, what, [&](const outcome& how) { ended = how; });
    while (!ended) pass(1ms);
    if (const auto* const moved = as<virtual_actors::redirection>(*ended)) return moved->why;
    if (const auto* const lost = as<virtual_actors::abandoned>(*ended)) return lost->why;
    return ended->index() == 0 ? "" : std::get<std::string>(*ended);
  }
  std::uint64_t value(std::uint32_t key = 1) {
    std::uint64_t seen = 0;
    CHECK(run([&](activation& actor) { return seen = cell_of(actor).value(), nothing(); }, key) == "");
    return seen;
  }
  void remind(const char* name, std::optional<schedule> when, std::uint32_t key = 1) {
    CHECK(run([&](activation& actor) { return actor.set_reminder(name, when), nothing(); }, key) == "");
  }
  void restart(duration down_for = 0s) {
    kill(machines[0]);
    pass(down_for);
    start(machines[0]);
    pass(2500ms);
  }
  auto times(const std::string& line) const { return std::count(lines.begin(), lines.end(), line); }
};

}  // namespace

// --- Turns and state -----------------------------------------------------------------------------------

TEST_CASE("calls of one key come one after the other, and too many of them cost other keys nothing") {
  manager_fixture it({.max_queued_calls = 50});
  int refused = 0;
  for (int i = 0; i < 60; ++i)
    it.call(it.owner(), 1, increment, [&](const auto& how) { refused += how.index() == 1; });
  const auto began = it.now;
  CHECK(it.run(increment, 2) == "");
  CHECK(it.now - began <= 5ms);
  it.pass(1s);
  CHECK(refused == 9);
  CHECK(it.value() == 51);
  CHECK(it.times("+1") == 1);
}

TEST_CASE("a key with twice the calls that it can answer goes on answering in time, and executes no others") {
  manager_fixture it;
  int in_time = 0, late = 0;
  for (int i = 0; i < 400; ++i, it.pass(250ms))
    it.call(
        it.owner(), 1, [&](auto&) { return dawdle(it, 500ms); },
        [&, deadline = it.now + 10s](const auto& how) {
          if (as<virtual_actors::done>(how) != nullptr) ++(it.now < deadline ? in_time : late);
        });
  CHECK(in_time >= 195);
  CHECK(late == 0);
}

TEST_CASE("the log tells of a turn that hangs, of a minority, and of another cluster's store") {
  manager_fixture it({}, 3);
  for (int i = 0; i < 2; ++i, it.pass(11s))
    it.call(
        it.owner(), 1, [&](auto&) { return dawdle(it, 1h); }, [](const auto&) {});
  CHECK(it.complaints.at(0).starts_with("calls wait for '1', whose turn began 11"));
  for (const std::size_t other : {1u, 2u})
    world_fixture::tell(it.machines[0], it.machines[other], sharding::presence::dead);
  it.pass(30s);
  CHECK(it.complaints.size() == 2);
  CHECK(it.complaints.back().find("reaches 1 of the 3") != std::string::npos);
  CHECK(it.machines[0].counted.trouble.starts_with("it reaches 1 of the 3"));
  it.cluster = "another";
  it.restart();
  CHECK(it.complaints.back().starts_with("its store is in use by the cluster one"));
}

TEST_CASE("a handler that catches the failure of its save gives no answer all the same") {
  manager_fixture it;
  it.value();
  it.owner().store_loss = 1;
  const auto careless = [](activation& actor) -> task<> {
    try {
      co_await increment(actor);
    } catch (...) {
    }
  };
  CHECK(it.run(careless) == "test.Cell '1': the store is out of reach");
  CHECK(it.run(increment) == "test.Cell '1' cannot be activated: the store is out of reach");
}

TEST_CASE("a second save that was made of the same state is refused") {
  manager_fixture it;
  const auto hasty = [](activation& actor) -> task<> {
    auto first = increment(actor), second = increment(actor);
    co_await std::move(first);
    co_await std::move(second);
  };
  CHECK(it.run(hasty).ends_with("await each save"));
  CHECK(it.value() == 1);
}

TEST_CASE("without its store an owner goes on reading, but with leases it is not sure to own") {
  for (const auto promised : {consistency::fence, consistency::lease}) {
    manager_fixture it({.consistency = promised});
    it.value();
    it.machines[0].store_loss = 1;
    it.pass(2s);
    CHECK(it.run([](auto&) { return nothing(); }, 1, it.machines.data()) ==
          (promised == consistency::lease ? "not sure to own the key: the store is out of reach" : ""));
  }
}

TEST_CASE("leases are renewed while the eviction of a dead replica hangs in the store") {
  manager_fixture it({.consistency = consistency::lease}, 3);
  it.pass(10s);
  auto& dying = it.machines[&it.owner() == &it.machines[0] ? 1 : 0];
  it.kill(dying);
  for (auto& each : it.machines) {
    each.saves_hang_until = it.now + 10s;
    world_fixture::tell(each, dying, sharding::presence::dead);
  }
  for (int i = 0; i < 12; ++i, it.pass(1s)) CHECK(it.value() == 0);
  for (std::uint32_t key = 0; key < world_fixture::shards; ++key) CHECK(it.owners_of(key).size() == 1);
}

TEST_CASE("an actor that fails to activate, or asks for it, is made anew, and no other is") {
  manager_fixture it;
  it.value(2);
  it.failing = {"+1"};
  CHECK(it.run(increment) == "+1 fails");
  it.failing = {};
  CHECK(it.run([](auto&) -> task<> { throw restart_service("confused"); }).ends_with("made anew: confused"));
  CHECK(it.value(1) + it.value(2) == 0);
  CHECK(it.lines == std::vector<std::string>{"+2", "+1", "+1", "+1"});
}

TEST_CASE("a later schema reads an earlier state, and an earlier one keeps what it does not know") {
  manager_fixture it;
  using later = state<cells::LaterCellState>;
  it.run(increment);
  it.restart();
  CHECK(it.run([](activation& actor) {
    CHECK(later(actor)->getLimit() == 7);
    return later(actor).save([](auto next) { next.setNote("kept"); });
  }) == "");
  it.restart();
  it.run(increment);
  CHECK(it.value() == 2);
  CHECK(it.run([](activation& actor) {
    CHECK(later(actor)->getNote() == "kept");
    return later(actor).clear();
  }) == "");
  it.restart();
  CHECK(it.value() == 0);
}

TEST_CASE("a state that is too large is not saved, and a row that is damaged or of another struct not used") {
  manager_fixture it;
  CHECK(it.run([](activation& actor) {
            return state<cells::LaterCellState>(actor).save([](auto next) { next.initNote(17 << 20); });
          }).ends_with("share it among several actors"));
  CHECK(it.run(increment) == "");
  capnp::MallocMessageBuilder other;
  other.initRoot<stored::Actor>().getState().initAs<cells::LaterCellState>();
  const std::string foreign(virtual_actors::actor_record::of(other)->bytes());
  for (const auto& each :
       {storage::row{it.service, "2", 1, 2, 0, "no message at all"},
        storage::row{it.service, "3", 1, 3, 0, ""}, storage::row{it.service, "4", 1, 4, 0, foreign}})
    it.store->save(each, [](const auto&) {});
  CHECK(it.run(increment, 2).starts_with("test.Cell '2': its row in the store is damaged"));
  CHECK(it.run(increment, 3).starts_with("test.Cell '3': its row in the store is damaged"));
  CHECK(it.run(increment, 4).starts_with("test.Cell '4': its state was saved as another struct"));
}

// --- Leaving -------------------------------------------------------------------------------------------

TEST_CASE("an idle actor leaves with its timers, and comes back with its state") {
  manager_fixture it({.idle_timeout = 10500ms});
  it.run([](activation& actor) { return actor.set_timer("tick", {{1s, 1s}}), increment(actor); });
  for (int i = 0; i < 10; ++i) it.value(2), it.pass(3s);
  CHECK(it.times("tick") == 10);
  CHECK(it.times("-1") == 1);
  CHECK(it.times("-2") == 0);
  CHECK(it.value() == 1);
}

TEST_CASE("where there are too many, or they take too much, the idlest leave") {
  for (const sharding::options& bound :
       {sharding::options{.max_activations = 20}, sharding::options{.max_memory_bytes = 10'000}}) {
    manager_fixture it(bound);
    for (std::uint32_t key = 2; key < 200; ++key) it.value(key), it.value(1);
    it.pass(100ms);
    CHECK((it.owner().counted.live >= 15 && it.owner().counted.live <= 25));
    CHECK(it.times("-1") == 0);
  }
}

TEST_CASE("among thousands, too, one that is called stays when there are too many") {
  manager_fixture it({.max_activations = 5000});
  for (std::uint32_t key = 2; key < 12'000; ++key) {
    it.call(
        it.owner(key), key, [](auto&) { return nothing(); }, [](const auto&) {});
    if (key % 100 == 2) it.value(1), it.pass(10ms);
  }
  it.pass(1s);
  CHECK(it.times("+1") == 1);
  CHECK(it.machines[0].counted.live == 5000);
}

TEST_CASE("an owner that drains finishes the turn, lets the actor save, and sends those who wait on") {
  manager_fixture it({}, 2);
  it.saves_at_its_end = true;
  auto& former = it.owner();
  former.store_delay = 20ms;
  std::uint64_t executed = 0, sent_on = 0;
  for (int i = 0; i < 100; ++i)
    it.call(former, 1, increment, [&](const auto& how) {
      executed += as<virtual_actors::done>(how) != nullptr;
      sent_on += as<virtual_actors::redirection>(how) != nullptr;
    });
  it.drain(former, [] {});
  it.pass(3s);
  CHECK(&it.owner() != &former);
  CHECK(sent_on > 0);
  CHECK(executed + sent_on == 100);
  CHECK(it.value() == executed + 100);
}

TEST_CASE("an owner drains though its actors always have long turns, and its store is far away") {
  manager_fixture it({}, 2);
  auto& former = it.owner();
  former.store_delay = 30ms;
  for (const std::uint32_t key : {1u, 1 + world_fixture::shards}) {
    for (int i = 0; i < 9; ++i)
      it.call(
          former, key, [&](auto&) { return dawdle(it, 1s); },
          [](const auto& how) { CHECK(as<virtual_actors::abandoned>(how) == nullptr); });
    it.pass(500ms);
  }
  it.drain(former, [] {});
  it.pass(4s);
  CHECK(former.manager == nullptr);
}

TEST_CASE(
    "an owner that was evicted sends those who wait on at once, and its successor has all that it answered") {
  for (duration delay = 0s; delay < 200ms; delay += 20ms) {
    manager_fixture it({}, 2);
    auto &former = it.owner(), &next = it.machines[2 - former.id.value];
    int sent_on = 0;
    for (int i = 0; i < 5; ++i)
      it.call(
          former, 1 + world_fixture::shards, [&](auto&) { return dawdle(it, 1min); },
          [&](const auto&) { ++sent_on; });
    former.store_delay = delay;
    world_fixture::tell(next, former, sharding::presence::dead);
    std::uint64_t answered = 0;
    for (; it.run(increment, 1, &former).empty(); ++answered)
      it.call(
          next, 1, [](auto&) { return nothing(); }, [](const auto&) {});
    it.pass(2s);
    CHECK(it.value() >= answered);
    CHECK(sent_on == 4);
  }
}

TEST_CASE("an owner drains though one of its actors is always waiting for another of the same shard") {
  manager_fixture it({}, 2);
  auto& former = it.owner();
  bool is_busy_too = false;
  SUBCASE("which is idle, without a context") {}
  SUBCASE("which is always busy, with a context") { is_busy_too = true; }
  const auto asks_neighbour = [&](activation&) -> task<> {
    const auto since = is_busy_too ? it.now : never;
    co_await dawdle(it, 100ms);
    for (bool is_done = false; !is_done;)
      is_done = co_await ask<bool>([&](auto told) {
        it.call(
            former, 1 + world_fixture::shards, increment,
            [&it, told](const auto& how) {
              it.after(1ms, [told, was = as<virtual_actors::done>(how) != nullptr] { told(was); });
            },
            since);
      });
  };
  for (int i = 0; i < 100; ++i, it.pass(50ms)) {
    it.call(former, 1, asks_neighbour, [](const auto&) {});
    if (is_busy_too)
      it.call(
          former, 1 + world_fixture::shards, [&](auto&) { return dawdle(it, 50ms); }, [](const auto&) {});
    if (i == 80) it.drain(former, [] {});
  }
  CHECK(former.manager == nullptr);
}

// --- Alarms --------------------------------------------------------------------------------------------

TEST_CASE("a reminder fires on time, once, at whoever owns its key by then") {
  manager_fixture it({.idle_timeout = 1s}, 2);
  it.remind("due", {{1min}});
  it.remind("cancelled", {{1min}});
  it.remind("cancelled", {});
  auto& former = it.owner();
  it.kill(former);
  for (auto& each : it.machines) world_fixture::tell(each, former, sharding::presence::dead);
  it.pass(59900ms);
  CHECK(it.times("due") == 0);
  it.pass(150ms);
  CHECK(it.times("due") == 1);
  it.pass(1min);
  CHECK(it.times("due") + it.times("cancelled") == 1);
}

TEST_CASE("reminders that were missed fire as each says") {
  manager_fixture it;
  it.remind("once", {{1min, 1min}});
  it.remind("each", {{1min, 1min, missed_policy::catch_up}});
  it.remind("skip", {{1min, 1min, missed_policy::skip}});
  it.restart(210s);
  CHECK(std::tuple(it.times("once"), it.times("each"), it.times("skip")) == std::tuple(1, 3, 0));
  it.pass(30s);
  CHECK(std::tuple(it.times("once"), it.times("each"), it.times("skip")) == std::tuple(2, 4, 1));
}

TEST_CASE("a reminder that throws is tried again ever more seldom, and holds no other up") {
  manager_fixture it;
  it.failing = {"bad"};
  it.remind("bad", {{1s}});
  for (std::uint32_t key = 1; key <= 1000; ++key) it.remind("good", {{5s}}, key);
  it.restart(10s);
  CHECK(it.times("good") == 1000);
  it.pass(1min);
  CHECK((it.times("bad") > 3 && it.times("bad") < 15));
  CHECK(it.complaints.back().ends_with("bad fails"));
}

TEST_CASE("a handler that throws sets no reminder, and what one spawns is a later turn") {
  manager_fixture it;
  it.run([](activation& actor) -> task<> {
    actor.set_reminder("never", {{1s}});
    throw std::runtime_error("no");
  });
  it.run([](activation& actor) {
    actor.spawn([](activation& own) -> task<> { co_await increment(own); }(actor));
    return increment(actor);
  });
  it.pass(5s);
  CHECK(it.times("never") == 0);
  CHECK(it.value() == 2);
}

TEST_CASE("a reminder that each activation sets is neither put off by that, nor lost with the first call") {
  manager_fixture it({.idle_timeout = 5s});
  it.reminds_itself = true;
  it.run([](auto&) -> task<> { throw std::runtime_error("no"); });
  it.pass(190s);
  CHECK(it.times("regular") == 3);
}
