// Sets of features.
#include <doctest/doctest.h>

#include <troupe/wire/features.hpp>

using namespace troupe::wire;

TEST_CASE("what both sides speak is what each of them does") {
  const feature_set ours{feature::load_queries, feature::redirects};
  const feature_set theirs{feature::redirects, feature::sync_pings};
  CHECK((ours & theirs) == feature_set{feature::redirects});
  CHECK((ours & feature_set{}) == feature_set{});
  CHECK(ours.with(feature::sync_pings).without(feature::redirects) ==
        feature_set{feature::load_queries, feature::sync_pings});
  CHECK(ours.without(feature::sync_pings) == ours);
}

TEST_CASE("every feature has a number below their count, a name, and is in the set of all") {
  for (std::uint16_t number = 0; number < feature_count; ++number) {
    CHECK(feature_set::all().has(static_cast<feature>(number)));
    CHECK(to_string(static_cast<feature>(number)) != "?");
  }
  CHECK(to_string(feature_set::all()) ==
        "load_queries, redirects, sync_pings, chunks, streams, impersonation");
  CHECK(to_string(feature_set{}) == "none");
}
