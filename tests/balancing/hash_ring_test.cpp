// Tests for the consistent-hash ring: all routers agree on the owner of a key, and few keys move when a
// replica leaves.
#include "balancing/hash_ring.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/hash.hpp>

using namespace troupe;
using namespace troupe::balancing;

namespace {

constexpr std::uint64_t sample_key_count = 20'000;

std::uint64_t point_of(std::uint32_t replica) { return mix(1000 + replica); }

hash_ring make_ring(std::uint32_t count) {
  hash_ring ring;
  for (std::uint32_t i = 0; i < count; ++i) ring.add(point_of(i), i);
  return ring;
}

std::uint32_t owner_in(const hash_ring& ring, std::uint64_t key) {
  return ring.owners_of(key).next().value();
}

}  // namespace

TEST_CASE("an empty ring has no owners and a single replica owns every key") {
  hash_ring ring;
  CHECK_FALSE(ring.owners_of(5).next());
  ring.add(point_of(3), 3);
  for (std::uint64_t key = 0; key < 100; ++key) REQUIRE(owner_in(ring, key) == 3);
  ring.remove(point_of(3), 3);
  CHECK_FALSE(ring.owners_of(5).next());
}

TEST_CASE("the owner of a key does not depend on the order in which replicas were added") {
  const auto ascending = make_ring(50);
  hash_ring descending;
  for (std::uint32_t i = 50; i-- > 0;) descending.add(point_of(i), i);
  for (std::uint64_t key = 0; key < sample_key_count; ++key)
    REQUIRE(owner_in(ascending, key) == owner_in(descending, key));
  for (std::size_t n = 0; n < ascending.size(); ++n)
    CHECK(ascending.replica_at(n) == descending.replica_at(n));
}

TEST_CASE("the ring orders replicas by their hash points") {
  const auto ring = make_ring(50);
  REQUIRE(ring.size() == 50);
  for (std::size_t n = 1; n < ring.size(); ++n)
    CHECK(point_of(ring.replica_at(n - 1)) < point_of(ring.replica_at(n)));
}

TEST_CASE("removing a replica moves only its keys and adding it back restores them") {
  const auto before = make_ring(30);
  auto ring = make_ring(30);
  ring.remove(point_of(7), 7);
  for (std::uint64_t key = 0; key < sample_key_count; ++key) {
    const auto old_owner = owner_in(before, key);
    const auto new_owner = owner_in(ring, key);
    REQUIRE(new_owner != 7);
    if (old_owner != 7) REQUIRE(new_owner == old_owner);
  }
  ring.add(point_of(7), 7);
  for (std::uint64_t key = 0; key < sample_key_count; ++key)
    REQUIRE(owner_in(ring, key) == owner_in(before, key));
}

TEST_CASE("no replica owns more than 1.25 times its fair share of keys") {
  for (const std::uint32_t count : {2u, 10u, 100u}) {
    CAPTURE(count);
    const auto ring = make_ring(count);
    std::map<std::uint32_t, int> keys_per_replica;
    for (std::uint64_t key = 0; key < 10 * sample_key_count; ++key) ++keys_per_replica[owner_in(ring, key)];
    for (const auto& [replica, owned_count] : keys_per_replica)
      CHECK(owned_count * count < 1.25 * 10 * sample_key_count);
  }
}

TEST_CASE("a key has a bounded sequence of fallback owners") {
  const auto ring = make_ring(1000);
  auto owners = ring.owners_of(77);
  std::map<std::uint32_t, int> occurrences;
  std::uint32_t owner_count = 0;
  while (const auto next = owners.next()) {
    REQUIRE(*next < 1000);
    ++occurrences[*next];
    ++owner_count;
  }
  CHECK(owner_count == hash_ring::probes);
  CHECK(occurrences.size() > 10);  // The replicas that the key falls back to are mostly distinct.
  CHECK_FALSE(owners.next());
}

TEST_CASE("two replicas with the same hash point are added and removed independently") {
  hash_ring ring;
  ring.add(500, 1);
  ring.add(500, 2);
  ring.remove(500, 3);  // Replica 3 is not in the ring.
  CHECK(ring.size() == 2);
  ring.remove(500, 1);
  CHECK(ring.size() == 1);
  CHECK(owner_in(ring, 9) == 2);
}
