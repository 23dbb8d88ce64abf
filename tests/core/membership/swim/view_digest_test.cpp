// Tests for the view digest, the bucketed hash with which nodes compare their member lists.
#include "membership/swim/view_digest.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::membership;

namespace {

sync_digest make_entry(std::uint64_t node, std::uint64_t incarnation = 0, state member_state = state::alive,
                       std::uint64_t version = 0) {
  return {{{node}, {10}}, incarnation, version, member_state};
}

}  // namespace

TEST_CASE("the digest is independent of order and ignores suspicions and departed members") {
  view_digest ascending, descending;
  for (std::uint64_t node = 1; node <= 50; ++node) ascending.add(make_entry(node));
  for (std::uint64_t node = 50; node >= 1; --node) descending.add(make_entry(node));
  CHECK(ascending.total() == descending.total());
  for (const auto& changed :
       {make_entry(7, 1), make_entry(7, 0, state::dead), make_entry(7, 0, state::alive, 3)}) {
    view_digest modified = ascending;
    modified.remove(make_entry(7));
    modified.add(changed);
    CHECK(modified.total() != ascending.total());
  }
  ascending.remove(make_entry(7));
  ascending.add(make_entry(7, 0, state::suspect));  // a suspect hashes like an alive member
  // A member that has left is not hashed, because nodes remove such members at different times.
  ascending.add(make_entry(77, 0, state::left));
  CHECK(ascending.total() == descending.total());
}

TEST_CASE("the sum of a range is the sum of its members' hashes at every level") {
  view_digest digest;
  for (std::uint64_t node = 1; node <= 500; ++node) digest.add(make_entry(node));
  for (const int log2_ranges : {0, 4, view_digest::max_bits}) {
    std::uint64_t total = 0;
    for (std::size_t range = 0; range < std::size_t{1} << log2_ranges; ++range) {
      std::uint64_t expected = 0;
      for (std::uint64_t node = 1; node <= 500; ++node)
        if (view_digest::range_of({node}, log2_ranges) == range) expected += member_hash(make_entry(node));
      CHECK(digest.range_sum(log2_ranges, range) == expected);
      total += expected;
    }
    CHECK(total == digest.total());
  }
}

TEST_CASE("bits_for aims at sixteen members per bucket within its limits") {
  CHECK(view_digest::bits_for(1) == view_digest::min_bits);
  CHECK(view_digest::bits_for(256) == view_digest::min_bits);
  CHECK(view_digest::bits_for(257) == view_digest::min_bits + 1);
  CHECK(view_digest::bits_for(100'000) == view_digest::max_bits);
}
