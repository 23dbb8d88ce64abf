// Tests for the `consistent_hash` policy (multi-probe hashing): key distribution, failover and bounded load.
#include <map>
#include <set>

#include <doctest/doctest.h>

#include "balancing/key_policy_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

TEST_CASE("consistent_hash routes calls by affinity key") {
  key_policy_fixture fixture(policy_kind::consistent_hash);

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
  SUBCASE("all routers fail over to the same replica") {
    check_same_failover_everywhere(fixture, policy_kind::consistent_hash);
  }
  SUBCASE("a small burst of calls with one key stays with the owner") { check_burst_stays_at_owner(fixture); }
  SUBCASE("a hot key spills over to other replicas") { check_bounded_load(fixture); }
  SUBCASE("calls without a key are routed by score") { CHECK(fixture.count_picks(200).size() == 10); }
}
