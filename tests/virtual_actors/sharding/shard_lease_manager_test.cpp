// Replicas with one directory, rule by rule. All of them at once, at random: tests/virtual_actors.
#include "virtual_actors/sharding/shard_lease_manager.hpp"

#include <initializer_list>
#include <map>

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::sharding;

struct lease_fixture {
  static constexpr std::uint32_t shards = 64;
  struct member {
    shard_lease_manager core;
    membership_snapshot seen;
    bool is_frozen = false;
    bool is_busy = false;  // no shard of it becomes quiet
    directory* store = nullptr;
  };

  explicit lease_fixture(std::uint64_t count, options with = {}) : settings(with) {
    while (members.size() < count) join();
    pass(10s);
  }

  member& join() {
    const node_id node{members.size() + 1};
    auto seen = members.empty() ? membership_snapshot() : members.at(1).seen;
    auto& made = members.emplace(node.value, member{{node, 1, settings, shards}, seen}).first->second;
    for (auto& [number, each] : members)
      each.seen.members[node] = {{1}, "n" + std::to_string(node.value), presence::alive, 100};
    made.store = &stored;
    return made;
  }
  using numbers = std::initializer_list<std::uint64_t>;
  void think(numbers who, numbers of, presence is) {
    for (const auto one : who)
      for (const auto other : of) members.at(one).seen.members[{other}].is = is;
  }
  void split(numbers one, numbers other, presence is = presence::dead) {
    think(one, other, is), think(other, one, is);
  }

  void step(member& it) const {
    it.core.see(it.seen, now);
    it.core.learn(*it.store, now, now);
    it.core.pace(now, [](shard) { return true; });
    for (shard which = 0; which < shards && !it.is_busy; ++which)
      if (it.core.phase_of(which) == phase::closing) it.core.advance(which), it.core.advance(which);
    if (auto next = it.core.proposal(now, 0)) it.core.learn(*it.store = *next, now, now);
  }
  void pass(duration time) {
    for (const auto end = now + time; now < end;) {
      now += 50ms;
      for (auto& [number, each] : members)
        if (!each.is_frozen) step(each);
    }
  }
  std::uint32_t served(numbers by) const {
    std::uint32_t count = 0;
    for (const auto one : by)
      for (shard which = 0; which < shards; ++which)
        count += members.at(one).core.standing_of(which, now) == shard_status::serving;
    return count;
  }

  options settings;
  time_point now{1000s};
  directory stored{.shards = std::vector<holding>(shards)};
  std::map<std::uint64_t, member> members;
};

}  // namespace

TEST_CASE("a replica that joins gets its shards evenly over the time that is said") {
  lease_fixture it(1);
  it.join();
  it.pass(2500ms);
  const auto at_half = it.served({2});
  it.pass(2700ms);
  CHECK(it.served({2}) >= 28);
  CHECK(at_half == doctest::Approx(it.served({2}) / 2.).epsilon(.15));
  CHECK(it.served({1, 2}) == 64);
}

TEST_CASE("a shard whose turn does not end stays, and is served most of the time") {
  lease_fixture it(1);
  it.members.at(1).is_busy = true;
  it.join();
  it.pass(30s);
  CHECK(it.served({1}) > 55);
  it.members.at(1).is_busy = false;
  it.pass(10s);
  CHECK(it.served({2}) >= 28);
}

TEST_CASE("a replica that leaves hands all over within a second, and the next holder waits for no lease") {
  lease_fixture it(2, {.consistency = consistency::lease, .lease = 30s});
  for (const std::uint64_t leaving : {1u, 2u}) {
    it.members.at(leaving).core.leave();
    it.pass(1200ms);
    CHECK(it.members.at(leaving).core.has_left());
    CHECK(it.served({2}) == (leaving == 1 ? 64 : 0));
  }
  it.join();
  it.pass(100ms);
  CHECK(it.served({3}) == 64);
}

TEST_CASE("a suspect keeps its shards, and those of the dead are served when its lease is over") {
  lease_fixture it(3);
  it.members.at(3).is_frozen = true;
  it.think({1, 2}, {3}, presence::suspect);
  it.pass(1min);
  CHECK(it.served({1, 2}) < 50);
  it.think({1}, {3}, presence::dead);
  it.pass(1250ms);
  CHECK(it.served({1, 2}) >= 63);
}

TEST_CASE("with leases a holder that is wrongly held for dead has stopped before the next one begins") {
  lease_fixture it(2, {.consistency = consistency::lease});
  const auto own = it.served({1});
  it.members.at(2).is_frozen = true;
  it.think({1}, {2}, presence::dead);
  it.pass(1s);
  CHECK(it.served({2}) == 0);
  it.pass(100ms);
  CHECK(it.served({1}) == own);
  it.pass(100ms);
  CHECK(it.served({1}) == 64);
}

TEST_CASE("a minority answers for nothing, however long it lasts, unless it is told to") {
  for (const auto told : {minority_policy::reject, minority_policy::serve}) {
    lease_fixture it(3, {.minority = told});
    it.members.at(2).is_frozen = it.members.at(3).is_frozen = true;
    it.think({1}, {2, 3}, presence::dead);
    it.pass(2min);
    CHECK(it.served({1}) == (told == minority_policy::serve ? 64 : 0));
    if (told == minority_policy::reject)
      CHECK(it.members.at(1).core.doubt(it.now).starts_with("it reaches 1 of the 3"));
  }
}

TEST_CASE("a cluster may shrink one by one") {
  lease_fixture it(3);
  for (const std::uint64_t dying : {3u, 2u}) {
    it.members.at(dying).is_frozen = true;
    it.think({1, 2}, {dying}, presence::dead);
    it.pass(25s);
  }
  CHECK(it.served({1}) == 64);
}

TEST_CASE("a program that crashes again and again, under a new name each time, outvotes nobody") {
  lease_fixture it(3);
  for (std::uint64_t crashing = 4; crashing < 20; ++crashing) {
    it.join().is_frozen = true;
    it.pass(2s);
    it.think({1, 2, 3}, {crashing}, presence::dead);
    it.pass(2s);
    CHECK(it.served({1, 2, 3}) == 64);
  }
  it.split({1}, {2, 3});
  it.pass(5s);
  CHECK(it.served({1}) == 0);
  CHECK(it.served({2, 3}) == 64);
}

TEST_CASE("of two equal sides the first keeps everything, until they meet again") {
  lease_fixture it(4);
  it.split({1, 2}, {3, 4});
  for (int i = 0; i < 120; ++i) {
    it.pass(1s);
    CHECK(it.served({3, 4}) == 0);
  }
  CHECK(it.served({1, 2}) == 64);
  it.split({1, 2}, {3, 4}, presence::alive);
  it.pass(12s);
  CHECK(it.served({3, 4}) >= 28);
}

TEST_CASE("the loser of two takes over when the winner dies unseen") {
  lease_fixture it(2);
  it.split({1}, {2});
  it.pass(1min);
  it.members.at(1).is_frozen = true;
  it.pass(10s);
  CHECK(it.served({2}) == 64);
}

TEST_CASE("a node that has started without finding the others does not keep their keys") {
  lease_fixture it(3);
  std::erase_if(it.join().seen.members, [](const auto& each) { return each.first.value != 4; });
  for (const std::uint64_t each : {1u, 2u, 3u}) it.members.at(each).seen.members.erase({4});
  it.pass(30s);
  const auto settled = it.stored;
  it.pass(2min);
  CHECK(it.stored == settled);
  CHECK(it.served({1, 2, 3}) == 64);
}

TEST_CASE("a replica with another store gets no key, and says why") {
  lease_fixture it(2);
  directory another{.shards = std::vector<holding>(64)};
  it.join().store = &another;
  it.pass(1min);
  CHECK(it.served({1, 2}) == 64);
  CHECK(it.served({3}) == 0);
  CHECK(it.members.at(3).core.doubt(it.now) ==
        "n1 has not shown up in its store; all replicas need the same one");
}
