// Tests for tombstones, which reject stale updates about members that were removed from the member table.
#include "membership/swim/tombstones.hpp"

#include <doctest/doctest.h>

#include "make_claim.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("a tombstone rejects claims that are not newer and the oldest tombstone is evicted first") {
  tombstones reaped(2);
  reaped.add({1}, make_claim(5, 3, state::dead));
  CHECK(reaped.is_stale({1}, make_claim(5, 3, state::alive)));
  CHECK(reaped.is_stale({1}, make_claim(4, 9, state::alive)));
  CHECK_FALSE(reaped.is_stale({1}, make_claim(5, 4, state::alive)));
  CHECK_FALSE(reaped.is_stale({1}, make_claim(6, 0, state::alive)));
  CHECK_FALSE(reaped.is_stale({2}, make_claim(1, 0, state::alive)));
  reaped.add({1}, make_claim(5, 2, state::dead));  // ignored, because the stored claim is newer
  CHECK(reaped.is_stale({1}, make_claim(5, 3, state::alive)));
  reaped.add({2}, make_claim(1, 0, state::left));
  reaped.add({3}, make_claim(1, 0, state::left));
  CHECK(reaped.size() == 2);
  CHECK_FALSE(reaped.is_stale({1}, make_claim(1, 0, state::alive)));
  CHECK(reaped.is_stale({3}, make_claim(1, 7, state::alive)));
}
