// Tests for the `consistent_hash` policy: key distribution, failover and bounded load.
#include <map>
#include <set>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

namespace {

/// A load balancer with ten replicas that have responded. `owners` records the replica to which each
/// affinity key below 2,000 is initially routed.
struct key_policy_fixture : replica_set_fixture {
  key_policy_fixture() : replica_set_fixture(10, policy_kind::consistent_hash) {
    warm_up();
    for (std::uint64_t key = 0; key < 2000; ++key) owners[key] = owner(key);
  }

  replica_index owner(std::uint64_t key) { return pick(args_with_key(key)).replica; }
  int count_moved_keys() {
    int count = 0;
    for (const auto& [key, initial_owner] : owners) count += owner(key) != initial_owner;
    return count;
  }

  std::map<std::uint64_t, replica_index> owners;
};

}  // namespace

TEST_CASE("consistent_hash routes calls by affinity key") {
  key_policy_fixture fixture;

  SUBCASE("each replica owns a stable and roughly equal share of the keys") {
    CHECK(fixture.count_moved_keys() == 0);
    std::map<replica_index, int> keys_per_replica;
    for (const auto& [key, initial_owner] : fixture.owners) ++keys_per_replica[initial_owner];
    CHECK(keys_per_replica.size() == 10);
    for (const auto& [replica, count] : keys_per_replica) {
      CHECK(count > 140);
      CHECK(count < 260);
    }
  }
  SUBCASE("removing a replica moves only its keys and spreads them over many replicas") {
    fixture.replicas.remove(4);
    std::set<replica_index> new_owners;
    for (const auto& [key, initial_owner] : fixture.owners) {
      if (initial_owner == 4) {
        new_owners.insert(fixture.owner(key));
      } else {
        CHECK(fixture.owner(key) == initial_owner);
      }
    }
    CHECK(new_owners.size() >= 6);
  }
  SUBCASE("only the keys of an unreachable replica move and they spread over all other replicas") {
    fixture.replicas.set_flag(4, health_flag::unreachable, true);
    std::set<replica_index> new_owners;
    for (const auto& [key, initial_owner] : fixture.owners) {
      if (initial_owner == 4) {
        new_owners.insert(fixture.owner(key));
      } else {
        CHECK(fixture.owner(key) == initial_owner);
      }
    }
    CHECK(new_owners.size() == 9);
    CHECK(new_owners.count(4) == 0);
    fixture.replicas.set_flag(4, health_flag::unreachable, false);
    CHECK(fixture.count_moved_keys() == 0);
  }
  SUBCASE("a replica that replaces another gets an equal share of the keys") {
    fixture.replicas.remove(4);
    CHECK(fixture.count_moved_keys() < 400);
    const replica_index new_replica = fixture.add_replica();
    // A call without an affinity key goes to the replica with the best score, and the score favors a replica
    // that has had no calls yet.
    CHECK(fixture.pick().replica == new_replica);
    int owned_count = 0;
    for (const auto& [key, initial_owner] : fixture.owners) owned_count += fixture.owner(key) == new_replica;
    CHECK(owned_count > 140);
    CHECK(owned_count < 260);
  }
}

TEST_CASE("consistent_hash picks another replica only if the owner cannot take the call") {
  key_policy_fixture fixture;

  SUBCASE("all routers fail over to the same replica") {
    replica_set_fixture other_router(0, policy_kind::consistent_hash);
    for (int i = 0; i < 10; ++i) other_router.add_replica();
    for (std::uint64_t key = 0; key < 100; ++key) {
      pick_args args = args_with_key(key);
      const replica_index first[] = {fixture.owners[key]};
      args.tried = first;
      CHECK(fixture.pick(args).replica == other_router.pick(args).replica);
    }
  }
  SUBCASE("a small burst of calls with one key stays with the owner") {
    for (int i = 0; i < 5; ++i) CHECK(fixture.begin_attempt(args_with_key(7)).replica == fixture.owners[7]);
  }
  SUBCASE("a hot key spills over to other replicas") {
    // The bound is m + 4 * sqrt(m) = 24 calls, where m = 11 is the mean load per replica plus one.
    std::map<replica_index, int> calls_per_replica;
    for (int i = 0; i < 100; ++i) ++calls_per_replica[fixture.begin_attempt(args_with_key(7)).replica];
    for (const auto& [replica, count] : calls_per_replica) CHECK(count <= 24);
    CHECK(calls_per_replica.size() >= 5);
  }
  SUBCASE("calls without a key are routed by score") { CHECK(fixture.count_picks(200).size() == 10); }
}
