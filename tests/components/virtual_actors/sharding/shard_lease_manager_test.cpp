// Tests the shard ownership rules one at a time, with several replicas that share one stored shard-to-owner
// table (`directory`). tests/components/virtual_actors/schedule_test.cpp tests all rules together under
// random faults.
#include "virtual_actors/sharding/shard_lease_manager.hpp"

#include <initializer_list>
#include <map>
#include <set>

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::sharding;

struct lease_fixture {
  static constexpr std::uint32_t shards = 64;
  struct member {
    shard_lease_manager manager;
    membership_snapshot view;
    bool is_frozen = false;
    bool is_busy = false;                 // if true, running calls keep the member from releasing its shards
    std::set<node_id> blocked_targets{};  // the member's probes of these nodes fail
  };

  explicit lease_fixture(std::uint64_t count, actor_options initial_settings = {})
      : settings(std::move(initial_settings)) {
    while (members.size() < count) join();
    advance(10s);
  }

  member& join() {
    const node_id node{members.size() + 1};
    auto view = members.empty() ? membership_snapshot() : members.at(1).view;
    auto& new_member = members.emplace(node.value, member{{node, 1, settings, shards}, view}).first->second;
    for (auto& [number, replica] : members)
      replica.view.members[node] = {{1}, "n" + std::to_string(node.value), member_state::alive, 100};
    return new_member;
  }
  using node_numbers = std::initializer_list<std::uint64_t>;
  void set_member_state(node_numbers observers, node_numbers subjects, member_state state) {
    for (const auto observer : observers)
      for (const auto subject : subjects) members.at(observer).view.members[{subject}].state = state;
  }
  void partition(node_numbers first_side, node_numbers second_side, member_state state = member_state::dead) {
    set_member_state(first_side, second_side, state), set_member_state(second_side, first_side, state);
  }
  /// Makes connections fail, and lets each of `sources` redirect one call to each of `targets`.
  void block_connections(node_numbers sources, node_numbers targets) {
    for (const auto source : sources)
      for (const auto target : targets) {
        members.at(source).blocked_targets.insert({target});
        members.at(source).manager.observe_redirect({target});
      }
  }
  /// Adds a member that does not host the service to the views of `observers`.
  void set_caller_state(node_numbers observers, std::uint64_t caller, member_state state) {
    for (const auto observer : observers)
      members.at(observer).view.members[{caller}] = {{1}, "caller", state};
  }

  void step(member& replica) {
    replica.manager.update_membership(replica.view, now);
    replica.manager.update_directory(stored, now, now);
    for (const auto& watched : replica.manager.watched_replicas()) {
      const bool is_running = !members.at(watched.id.node.value).is_frozen;
      replica.manager.observe_heartbeat(watched.id, is_running ? to_micros(now.time_since_epoch()) : 1, now);
    }
    if (const auto target = replica.manager.start_probe(now))
      replica.manager.observe_probe(*target, !replica.blocked_targets.contains(target->node), now);
    replica.manager.pace_handoffs(now, [](shard) { return true; });
    for (shard index = 0; index < shards && !replica.is_busy; ++index)
      if (replica.manager.phase_of(index) == phase::closing) replica.manager.release(index);
    if (auto next = replica.manager.propose_directory(now, 0))
      replica.manager.update_directory(stored = *next, now, now);
  }
  void advance(duration elapsed) {
    for (const auto end = now + elapsed; now < end;) {
      now += 50ms;
      for (auto& [number, replica] : members)
        if (!replica.is_frozen) step(replica);
    }
  }
  std::uint32_t served_count(node_numbers replicas) const {
    std::uint32_t count = 0;
    for (const auto number : replicas)
      for (shard index = 0; index < shards; ++index)
        count += members.at(number).manager.status_of(index, now) == shard_status::serving;
    return count;
  }

  actor_options settings;
  time_point now{1000s};
  directory stored{.shards = std::vector<shard_assignment>(shards)};
  std::map<std::uint64_t, member> members;
};

}  // namespace

TEST_CASE("a new replica receives its shards at an even rate over the rebalance window") {
  lease_fixture cluster(1);
  cluster.join();
  cluster.advance(2500ms);
  const auto served_at_half_time = cluster.served_count({2});
  cluster.advance(2700ms);
  CHECK(cluster.served_count({2}) >= 28);
  CHECK(served_at_half_time == doctest::Approx(cluster.served_count({2}) / 2.).epsilon(.15));
  CHECK(cluster.served_count({1, 2}) == 64);
}

TEST_CASE("a shard with an unfinished turn is not handed off and is served most of the time") {
  lease_fixture cluster(1);
  cluster.members.at(1).is_busy = true;
  cluster.join();
  cluster.advance(30s);
  CHECK(cluster.served_count({1}) > 55);
  cluster.members.at(1).is_busy = false;
  cluster.advance(10s);
  CHECK(cluster.served_count({2}) >= 28);
}

TEST_CASE("a leaving replica hands off all shards in about a second without a wait for its lease") {
  lease_fixture cluster(2, {.lease = 30s});
  for (const std::uint64_t leaving : {1u, 2u}) {
    cluster.members.at(leaving).manager.leave();
    cluster.advance(1200ms);
    CHECK(cluster.members.at(leaving).manager.has_left());
    CHECK(cluster.served_count({2}) == (leaving == 1 ? 64 : 0));
  }
  cluster.join();
  cluster.advance(100ms);
  CHECK(cluster.served_count({3}) == 64);
}

TEST_CASE("a suspected replica keeps its shards and a dead replica loses them when its lease expires") {
  lease_fixture cluster(3);
  cluster.members.at(3).is_frozen = true;
  cluster.set_member_state({1, 2}, {3}, member_state::suspect);
  cluster.advance(1min);
  CHECK(cluster.served_count({1, 2}) < 50);
  cluster.set_member_state({1}, {3}, member_state::dead);
  cluster.advance(1250ms);
  CHECK(cluster.served_count({1, 2}) >= 63);
}

TEST_CASE("an owner that is wrongly declared dead stops serving before its successor starts") {
  lease_fixture cluster(2);
  const auto initial_count = cluster.served_count({1});
  cluster.members.at(2).is_frozen = true;
  cluster.set_member_state({1}, {2}, member_state::dead);
  cluster.advance(1s);
  CHECK(cluster.served_count({2}) == 0);
  cluster.advance(100ms);
  CHECK(cluster.served_count({1}) == initial_count);
  cluster.advance(100ms);
  CHECK(cluster.served_count({1}) == 64);
}

TEST_CASE("a minority takes over only after the heartbeats of the other replicas have stopped") {
  lease_fixture cluster(3);
  const auto settled = cluster.stored;
  cluster.set_member_state({1}, {2, 3}, member_state::dead);
  cluster.advance(2min);
  CHECK(cluster.stored == settled);
  CHECK(cluster.members.at(1).manager.health_problem().starts_with("this node cannot reach replica n2"));
  cluster.members.at(2).is_frozen = cluster.members.at(3).is_frozen = true;
  cluster.advance(6300ms);
  CHECK(cluster.served_count({1}) == 64);
}

TEST_CASE("an isolated survivor takes over although gossip declares no member dead") {
  lease_fixture cluster(5);
  cluster.members.at(1).view.isolated = true;
  const auto settled = cluster.stored;
  cluster.advance(1min);
  CHECK(cluster.stored == settled);
  for (const std::uint64_t number : {2u, 3u, 4u, 5u}) cluster.members.at(number).is_frozen = true;
  cluster.advance(6300ms);
  CHECK(cluster.served_count({1}) == 64);
}

TEST_CASE("members that died long ago do not delay a failover") {
  lease_fixture cluster(2);
  for (const auto state : {member_state::alive, member_state::dead}) {
    for (std::uint64_t caller = 100; caller < 110; ++caller) cluster.set_caller_state({1, 2}, caller, state);
    cluster.advance(15s);
  }
  cluster.members.at(2).is_frozen = true;
  cluster.set_member_state({1}, {2}, member_state::dead);
  cluster.advance(1250ms);
  CHECK(cluster.served_count({1}) == 64);
}

TEST_CASE("two sides of a partition that both consider themselves larger stop evicting each other") {
  lease_fixture cluster(2);
  cluster.partition({1}, {2});
  cluster.advance(10s);
  cluster.set_caller_state({2}, 100, member_state::alive);
  cluster.advance(10s);
  CHECK(cluster.served_count({2}) == 64);
  cluster.set_caller_state({1}, 101, member_state::alive);
  cluster.advance(10s);
  const auto settled = cluster.stored;
  cluster.advance(2min);
  CHECK(cluster.stored == settled);
  CHECK(cluster.served_count({1, 2}) == 64);
}

TEST_CASE("a replica that accepts no connections has no shards until it accepts them again") {
  lease_fixture cluster(3, {.rebalance_window = 8s});
  cluster.block_connections({1}, {3});
  cluster.members.at(2).blocked_targets = {{3}};  // replica 2 learns of the problem from the directory
  SUBCASE("it can connect to the others") {}
  SUBCASE("it cannot connect to the others either") { cluster.block_connections({3}, {1, 2}); }
  cluster.advance(9s);
  CHECK(cluster.served_count({1, 2}) == 64);
  CHECK(cluster.members.at(3).manager.health_problem().starts_with("most other replicas cannot connect"));
  cluster.join().blocked_targets = {{3}};
  cluster.advance(100ms);
  cluster.members.at(2).manager.leave();  // the new replica must take over its report
  for (int i = 0; i < 600; ++i, cluster.advance(100ms)) REQUIRE(cluster.served_count({3}) == 0);
  for (auto& [number, replica] : cluster.members) replica.blocked_targets.clear();
  cluster.advance(20s);
  CHECK(cluster.served_count({3}) >= 15);
  for (const auto& entry : cluster.stored.replicas) CHECK(entry.unreachable_from.empty());
}

TEST_CASE("failed probes move no shards if they are brief or if they do not single out a replica") {
  lease_fixture cluster(4);
  auto settled = cluster.stored.shards;
  SUBCASE("one replica cannot connect to any other") { cluster.block_connections({1}, {2, 3, 4}); }
  SUBCASE("no replica accepts connections") { cluster.block_connections({1, 2, 3, 4}, {1, 2, 3, 4}); }
  SUBCASE("two halves cannot connect to each other") {
    cluster.block_connections({1, 2}, {3, 4});
    cluster.block_connections({3, 4}, {1, 2});
    cluster.advance(1min);
    settled = cluster.stored.shards;  // shards may move until all reports have arrived
    CHECK(cluster.stored.eligible_nodes().size() == 4);
  }
  SUBCASE("the fault lasts for 2 s") {
    cluster.block_connections({1, 2, 3}, {4});
    cluster.advance(2s);
    for (auto& [number, replica] : cluster.members) replica.blocked_targets.clear();
  }
  cluster.advance(1min);
  CHECK(cluster.stored.shards == settled);
}

TEST_CASE("a healthy replica is probed only after a redirect, and at most every 5 s") {
  lease_fixture cluster(2);
  auto& manager = cluster.members.at(1).manager;
  CHECK(!manager.start_probe(cluster.now));
  manager.observe_redirect({2});
  manager.observe_probe(manager.start_probe(cluster.now).value(), true, cluster.now);
  CHECK(!manager.start_probe(cluster.now + 1h));
  manager.observe_redirect({2});
  CHECK(!manager.start_probe(cluster.now + 4s));
  CHECK(manager.start_probe(cluster.now + 5s));
}

TEST_CASE("a cluster keeps serving while it shrinks one node at a time") {
  lease_fixture cluster(3);
  for (const std::uint64_t dying : {3u, 2u}) {
    cluster.members.at(dying).is_frozen = true;
    cluster.set_member_state({1, 2}, {dying}, member_state::dead);
    cluster.advance(25s);
  }
  CHECK(cluster.served_count({1}) == 64);
}

TEST_CASE("a node that crashes repeatedly under new names does not affect the majority") {
  lease_fixture cluster(3);
  for (std::uint64_t crashing = 4; crashing < 20; ++crashing) {
    cluster.join().is_frozen = true;
    cluster.advance(2s);
    cluster.set_member_state({1, 2, 3}, {crashing}, member_state::dead);
    cluster.advance(2s);
    CHECK(cluster.served_count({1, 2, 3}) == 64);
  }
  cluster.partition({1}, {2, 3});
  cluster.advance(5s);
  CHECK(cluster.served_count({1}) == 0);
  CHECK(cluster.served_count({2, 3}) == 64);
}

TEST_CASE("in an even partition the side with the first node serves all shards until the partition heals") {
  lease_fixture cluster(4);
  cluster.partition({1, 2}, {3, 4});
  for (int i = 0; i < 120; ++i) {
    cluster.advance(1s);
    CHECK(cluster.served_count({3, 4}) == 0);
  }
  CHECK(cluster.served_count({1, 2}) == 64);
  cluster.partition({1, 2}, {3, 4}, member_state::alive);
  cluster.advance(12s);
  CHECK(cluster.served_count({3, 4}) >= 28);
}

TEST_CASE("the losing side of a two-node partition takes over if the winning side crashes") {
  lease_fixture cluster(2);
  cluster.partition({1}, {2});
  cluster.advance(1min);
  cluster.members.at(1).is_frozen = true;
  cluster.advance(10s);
  CHECK(cluster.served_count({2}) == 64);
}

TEST_CASE("a node that starts without discovering the others does not take their shards") {
  lease_fixture cluster(3);
  std::erase_if(cluster.join().view.members, [](const auto& entry) { return entry.first.value != 4; });
  for (const std::uint64_t number : {1u, 2u, 3u}) cluster.members.at(number).view.members.erase({4});
  const auto settled = cluster.stored;
  cluster.advance(2min);
  CHECK(cluster.stored == settled);
  CHECK(cluster.served_count({1, 2, 3}) == 64);
}

TEST_CASE("a replica that returns after its eviction causes no health problem") {
  lease_fixture cluster(3);
  cluster.members.at(3).is_frozen = true;
  cluster.set_member_state({1, 2}, {3}, member_state::dead);
  cluster.advance(10s);
  REQUIRE(cluster.served_count({1, 2}) == 64);
  cluster.set_member_state({1, 2}, {3}, member_state::alive);
  cluster.advance(10s);
  CHECK(cluster.members.at(1).manager.health_problem() == "");
}

TEST_CASE("a replica that cannot write is evicted only by one whose own writes have kept succeeding") {
  lease_fixture cluster(2);
  auto& survivor = cluster.members.at(1);
  cluster.members.at(2).is_frozen = true;
  survivor.view.members[{2}].readiness = ready_state::not_ready;
  store_health health(cluster.settings.lease);
  const auto write_heartbeats = [&](int count) {
    for (int i = 0; i < count; ++i) {
      health.record_success(cluster.now, cluster.now);
      survivor.manager.update_store_status(health.status(cluster.now));
      cluster.advance(1s);
    }
  };
  write_heartbeats(3);
  SUBCASE("the store returned an error") { health.record_failure(cluster.now); }
  SUBCASE("the store hung") { cluster.advance(1500ms); }
  write_heartbeats(3);
  CHECK(cluster.stored.replicas.size() == 2);
  write_heartbeats(2);
  CHECK(cluster.served_count({1}) == 64);
}
