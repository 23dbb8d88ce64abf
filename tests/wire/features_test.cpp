// Tests of `feature_set`, the set of optional protocol features that a node supports.
#include <doctest/doctest.h>

#include <troupe/wire/features.hpp>

using namespace troupe::wire;

TEST_CASE("the intersection of two feature sets contains the features that both support") {
  const feature_set local{feature::load_queries, feature::redirects};
  const feature_set remote{feature::redirects, feature::sync_pings};
  CHECK((local & remote) == feature_set{feature::redirects});
  CHECK((local & feature_set{}) == feature_set{});
  CHECK(local.with(feature::sync_pings).without(feature::redirects) ==
        feature_set{feature::load_queries, feature::sync_pings});
  CHECK(local.without(feature::sync_pings) == local);
}

TEST_CASE("every feature has a name and is in the set of all features") {
  for (std::uint16_t number = 0; number < feature_count; ++number) {
    CHECK(feature_set::all().has(static_cast<feature>(number)));
    CHECK(to_string(static_cast<feature>(number)) != "?");
  }
  CHECK(to_string(feature_set::all()) ==
        "load_queries, redirects, sync_pings, chunks, streams, impersonation, end_users, exactly_once");
  CHECK(to_string(feature_set{}) == "none");
}
