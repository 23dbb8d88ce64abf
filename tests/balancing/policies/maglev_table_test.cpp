// Tests for the Maglev lookup table: keys are spread evenly, and few keys move when a member leaves.
#include "balancing/policies/maglev_table.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/hash.hpp>

#include "balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

namespace {

std::vector<maglev_table::member> make_members(std::uint32_t count) {
  std::vector<maglev_table::member> members;
  for (std::uint32_t i = 0; i < count; ++i) members.push_back({mix(i + 1), i});
  return members;
}

}  // namespace

TEST_CASE("the Maglev table spreads keys evenly and does not depend on the order of its members") {
  for (const std::uint32_t count : {1u, 2u, 3u, 10u, 97u, 1000u}) {
    CAPTURE(count);
    auto ascending = make_members(count);
    auto descending = ascending;
    std::reverse(descending.begin(), descending.end());
    maglev_table table;
    maglev_table reversed_table;
    table.build(ascending);
    reversed_table.build(descending);
    std::vector<std::uint32_t> keys_per_member(count);
    for (std::uint64_t key = 0; key < 100'000; ++key) {
      const std::uint32_t owner = table.owner(key);
      REQUIRE(owner < count);
      REQUIRE(owner == reversed_table.owner(key));
      ++keys_per_member[owner];
    }
    // Every member owns almost the same number of table entries, but keys hash to entries at random. Allow
    // five standard deviations plus 2%.
    const double mean = 100'000. / count;
    for (const auto owned_count : keys_per_member)
      CHECK(std::abs(owned_count - mean) < 5 * std::sqrt(mean) + mean / 50);
  }
}

TEST_CASE("the Maglev table moves less than 2/n of the keys when one of n members leaves") {
  for (const std::uint32_t count : {3u, 10u, 30u, 100u}) {
    CAPTURE(count);
    auto members = make_members(count);
    auto remaining = members;
    const std::uint32_t removed = count / 2;
    remaining.erase(remaining.begin() + removed);
    maglev_table before;
    maglev_table after;
    before.build(members);
    after.build(remaining);
    int moved = 0;
    for (std::uint64_t key = 0; key < 100'000; ++key) {
      REQUIRE(after.owner(key) != removed);
      moved += before.owner(key) != after.owner(key);
    }
    MESSAGE(count << " replicas, one removed: " << moved / 1000. << "% of the keys moved");
    CHECK(moved < 2 * 100'000 / static_cast<int>(count));
    CHECK(moved >= 90'000 / static_cast<int>(count));
  }
}

TEST_CASE("a Maglev table is empty before it is built and after it is rebuilt without members") {
  maglev_table table;
  CHECK(table.empty());
  auto members = make_members(2);
  table.build(members);
  CHECK_FALSE(table.empty());
  table.build({});
  CHECK(table.empty());
}
