// Tests for the `maglev` policy: unreachable replicas, membership changes, failover and bounded load.
#include <set>

#include <doctest/doctest.h>

#include "balancing/key_policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("maglev routes calls by affinity key") {
  key_policy_fixture fixture(policy_kind::maglev);

  SUBCASE("a key stays with its owner") { CHECK(fixture.count_moved_keys() == 0); }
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
  SUBCASE("the table is updated when replicas are removed and added") {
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
  SUBCASE("all routers fail over to the same replica") {
    check_same_failover_everywhere(fixture, policy_kind::maglev);
  }
  SUBCASE("a small burst of calls with one key stays with the owner") { check_burst_stays_at_owner(fixture); }
  SUBCASE("a hot key spills over to other replicas") { check_bounded_load(fixture); }
  SUBCASE("calls without a key are routed by score") { CHECK(fixture.count_picks(200).size() == 10); }
}
